package integrity

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

func TestAConfirmationCountsForOneAlarm(t *testing.T) {
	c, _ := besideEtcd(t, Config{})
	alarm := []machine.Alarm{alarmOf(1)}
	for _, healed := range []bool{true, false} {
		c.AlarmsChanged(nil, alarm)
		if healed {
			c.Compare(0, func(err error) { require.NoError(t, err) })
			respond(c, 0, [3]uint32{7, 7, 7})
		}
		c.AlarmsChanged(alarm, nil)
		c.Disarmed()
		require.Equal(t, !healed, c.Differs())
	}
}

func TestATieWithAQuarantinedMemberStopsNoOther(t *testing.T) {
	c, me := amongCairns(t)
	me.Peers = nil // without digests
	var alarms []uint64
	c.Propose = func(_ uint64, a *pb.AlarmRequest) { alarms = append(alarms, a.MemberID) }
	c.Disarmed()
	c.CompareAtStart(0)
	respond(c, 0, [3]uint32{8, 7, down})
	require.Equal(t, []uint64{1}, alarms)
}

// Of five voters, one agrees, one differs, and two are down.
func TestAQuarantineWaitsForTheVotersThatMayConfirm(t *testing.T) {
	c, _ := besideEtcd(t, Config{BadData: true})
	own := poll.Reply{Question: poll.Question{Kind: poll.AskHash}}
	c.concludeStart(own, verdict{corrupt: []cluster.ID{3}})
	require.True(t, c.Differs())

	c.CompareAtStart(time.Hour)
	respond(c, time.Hour, [3]uint32{7, 7, 8})
	require.False(t, c.Differs())
}

func TestATieWithACorruptMemberRaisesNoAlarm(t *testing.T) {
	c, me := amongCairns(t) // a proposal fails the test
	me.Peers, me.View.Alarms = nil, []machine.Alarm{alarmOf(2)}
	c.CompareAtStart(0)
	require.Equal(t, 3, respond(c, 0, [3]uint32{7, 8, down}))
}

func TestASnapshotEndsNoQuarantineForDamage(t *testing.T) {
	for _, quarantined := range []bool{false, true} {
		c, _ := besideEtcd(t, Config{})
		c.Replaced(quarantined)
		require.Equal(t, quarantined, c.Differs())
	}
}
