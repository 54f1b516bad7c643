package replica_test

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (s *stage) followerOf(leader *actor) *actor {
	if s.members[0] == leader {
		return s.members[1]
	}
	return s.members[0]
}

// entriesIn returns how many entries a member applies in a time.
func (a *actor) entriesIn(d time.Duration) int {
	before := a.machine.Applied()
	a.s.run(d)
	return int(a.machine.Applied() - before)
}

func TestADamagedMemberRaisesItsAlarmAgainAfterADisarm(t *testing.T) {
	s, leader := newCluster(t, 3)
	bad := s.followerOf(leader)
	alarmed := func() bool { return integrity.Alarmed(leader.machine.View(), bad.id) }
	for range 2 {
		bad.r.Damaged(io.ErrUnexpectedEOF)
	}
	require.Equal(t, 1, leader.entriesIn(10*time.Second), "one alarm is enough")
	require.True(t, alarmed())
	bad.r.Damaged(io.ErrUnexpectedEOF)
	s.settle()
	require.Equal(t, 1, strings.Count(s.out.String(), "DamageFound"))

	leader.propose("", wire.KindAlarm, integrity.Alarm(pb.AlarmRequest_DEACTIVATE, bad.id))
	require.Equal(t, 2, leader.entriesIn(10*time.Second))
	require.True(t, alarmed(), "no read has found the damage again")

	bad.r.Replaced(s.now, bad.machine.View())
	leader.propose("", wire.KindAlarm, integrity.Alarm(pb.AlarmRequest_DEACTIVATE, bad.id))
	s.run(10 * time.Second)
	require.False(t, alarmed(), "it has another database")
}

func TestAHaltedMemberKeepsTheLogOfTheOthersGrowing(t *testing.T) {
	s, leader := newCluster(t, 3)
	s.followerOf(leader).r.Halted(io.ErrUnexpectedEOF)
	require.Equal(t, 25, leader.entriesIn(50*time.Second))
}

func TestWhichCopyAHaltedMemberInstalls(t *testing.T) {
	type change func(s *stage, a *actor, v *machine.View)
	for name, spoil := range map[string]change{
		"": func(*stage, *actor, *machine.View) {},
		"it has not halted": func(s *stage, a *actor, _ *machine.View) {
			a.r.Replaced(s.now, a.machine.View())
		},
		"of an earlier term": func(_ *stage, _ *actor, v *machine.View) { v.Term-- },
		"within its log": func(_ *stage, a *actor, v *machine.View) {
			v.Applied = a.machine.Applied()
		},
		"it has that copy": func(_ *stage, a *actor, v *machine.View) {
			require.NoError(t, a.r.InstallCopy(v))
		},
		"it knows no leader": func(s *stage, a *actor, _ *machine.View) {
			a.cut = true
			s.run(10 * time.Second)
		},
		"it writes its log": func(s *stage, a *actor, _ *machine.View) {
			a.r.Replaced(s.now, a.machine.View()) // a halted member takes no entries
			a.slow = time.Hour
			a.propose("", wire.KindPut, &pb.PutRequest{Key: []byte("k")})
			s.settle()
			a.r.Halted(io.ErrUnexpectedEOF)
		},
	} {
		s, leader := newCluster(t, 3)
		a := s.followerOf(leader)
		a.r.Halted(io.ErrUnexpectedEOF)
		now := leader.machine.View()
		v := &machine.View{Applied: now.Applied + 100, Term: now.Term, Cluster: now.Cluster}
		spoil(s, a, v)

		want := integrity.ErrNotAhead
		if name == "" {
			want = nil
		}
		require.Equal(t, want, a.r.InstallCopy(v), name)
	}
}

func TestDamageCountsAlsoForAMemberThatHasAnAlarm(t *testing.T) {
	s, leader := newCluster(t, 3)
	bad := s.followerOf(leader)
	leader.propose("", wire.KindAlarm, integrity.Alarm(pb.AlarmRequest_ACTIVATE, bad.id))
	s.settle()
	bad.r.Damaged(io.ErrUnexpectedEOF)
	leader.propose("", wire.KindAlarm, integrity.Alarm(pb.AlarmRequest_DEACTIVATE, bad.id))
	s.run(10 * time.Second)
	require.True(t, integrity.Alarmed(leader.machine.View(), bad.id))
}
