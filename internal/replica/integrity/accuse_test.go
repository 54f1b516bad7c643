package integrity

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// These tests are about whom a comparison accuses, and whom it clears.

func (r *rig) requireProposed(action pb.AlarmRequest_AlarmAction, id cluster.ID) {
	r.t.Helper()
	require.Len(r.t, r.proposed, 1)
	require.Equal(r.t, action, r.proposed[0].Action)
	require.EqualValues(r.t, id, r.proposed[0].MemberID)
}

func TestAnEarlierAlarmHidesNoOtherSuspect(t *testing.T) {
	r := newRig(t, eachMinute)
	r.raise(2)
	r.accuse(verdict{corrupt: []cluster.ID{2, 3}}, machine.KVHash{})
	r.requireProposed(pb.AlarmRequest_ACTIVATE, 3)
}

func TestEqualDataBesideAnEtcdCauseNoReport(t *testing.T) {
	r := newRig(t, eachMinute).withEtcd()
	r.accuse(verdict{complete: true}, machine.KVHash{})
	require.Empty(t, r.events)
}

func TestOnlyTheAlarmCorruptEndsWithItsMember(t *testing.T) {
	r := newRig(t, eachMinute)
	r.raise(2)
	r.raise(3)
	r.apply(wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 2,
		Alarm: pb.AlarmType_NOSPACE})
	r.remove(3)
	r.EndAlarmsOfRemoved()
	r.requireProposed(pb.AlarmRequest_DEACTIVATE, 3)
}

func TestWhichVerdictCallsForAction(t *testing.T) {
	for _, c := range []struct {
		verdict
		alarmed                 cluster.ID
		amongCairns, besideEtcd bool
	}{
		{verdict{}, 0, false, false},
		{verdict{unclear: true}, 0, true, false},
		{verdict{corrupt: []cluster.ID{1}}, 1, true, true},
		{verdict{corrupt: []cluster.ID{2}}, 0, true, false},
		{verdict{corrupt: []cluster.ID{2}}, 2, false, false},
	} {
		r := newRig(t, eachMinute)
		if c.alarmed != 0 {
			r.raise(c.alarmed)
		}
		require.Equal(t, c.amongCairns, r.callsForAction(c.verdict), "%+v", c)
		require.Equal(t, c.besideEtcd, r.withEtcd().callsForAction(c.verdict), "%+v", c)
	}
}

func TestOtherTablesCountAlsoIfAKeyspaceDiffers(t *testing.T) {
	r := newRig(t, eachMinute)
	r.alter = func(a *poll.Reply) {
		if a.To == 2 {
			a.Digest.Tables++
		} else {
			a.Digest.Keyspace++
		}
	}
	r.leadFor(time.Minute, time.Minute)
	r.requireProposed(pb.AlarmRequest_ACTIVATE, 2)
}

func TestTheOnlyVoterDoesNotConfirmItself(t *testing.T) {
	r := newRig(t, eachMinute)
	r.remove(2)
	r.remove(3)
	require.False(t, r.judge(machine.KVHash{}, nil).confirmed)
}

func TestOnlyItsOwnAlarmOrAMajorityEndsTheDoubtOfAMember(t *testing.T) {
	r := newRig(t, Config{BadData: true})
	r.AlarmsChanged(nil, []machine.Alarm{alarmOf(2)})
	require.True(t, r.Differs())

	for _, c := range []struct{ before, othersAnswer, after bool }{
		{true, false, true}, {true, true, false}, {false, false, false},
	} {
		r.differs = c.before
		r.alter = func(a *poll.Reply) {
			if a.To != 1 && !c.othersAnswer {
				a.Err = wire.ErrCompacted
			}
		}
		r.Compare(0, func(err error) { require.Equal(t, c.othersAnswer, err == nil, err) })
		r.settle(0)
		require.Equal(t, c.after, r.Differs(), "%+v", c)
	}
}

func TestOnlyTheEndOfACorruptAlarmDiscardsAHash(t *testing.T) {
	noSpace := machine.Alarm{Member: 3, Type: pb.AlarmType_NOSPACE}
	for _, c := range []struct {
		before, now []machine.Alarm
		counts      bool
	}{
		{[]machine.Alarm{noSpace}, nil, true},
		{[]machine.Alarm{alarmOf(3)}, []machine.Alarm{alarmOf(3)}, true},
		{[]machine.Alarm{alarmOf(3)}, nil, false},
	} {
		r := newRig(t, eachMinute)
		var reply poll.Reply
		// Another question ends meanwhile.
		for _, id := range []cluster.ID{2, 3} {
			r.ask(0, poll.Question{Kind: poll.AskHash}, []cluster.ID{id},
				func(_ time.Duration, all []poll.Reply) { reply = all[0] })
		}
		r.alter = func(a *poll.Reply) {
			if a.To == 3 {
				r.AlarmsChanged(c.before, c.now)
			}
		}
		r.settle(0)
		require.Equal(t, c.counts, reply.Err == nil, "%+v", c)
	}
}
