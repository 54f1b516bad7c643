package node

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

func TestLeaderOfTwoSyncsARemovalBeforeAnybodyLearnsOfIt(t *testing.T) {
	t.Run("alone", func(t *testing.T) { removeFollowerOfTwo(t, 0) })
	t.Run("behind more than one job takes", func(t *testing.T) {
		removeFollowerOfTwo(t, maxApplyBytes)
	})
}

func removeFollowerOfTwo(t *testing.T, bytesBefore int) {
	leader, follower := &member{t: t}, &member{t: t}
	leader.start(1, voters(1, 2))
	follower.start(2, voters(1, 2))
	deliver := func() {
		for from, to, n := leader, follower, 0; n < 20; from, to, n = to, from, n+1 {
			from.work()
			for _, m := range from.out {
				_ = to.node.Receive(m)
			}
			from.out = nil
		}
	}
	require.NoError(t, leader.node.raw.Campaign())
	deliver()
	require.NoError(t, leader.node.Propose([][]byte{make([]byte, bytesBefore)}))
	removal := leader.last + 2
	require.NoError(t, leader.node.ChangeMembers(&raftpb.ConfChange{
		Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: new(uint64(2))}))
	leader.work()
	require.NoError(t, leader.node.Propose(cmds("behind")))
	leader.work()

	leader.held = true
	deliver()
	leader.node.Tick(2 * tick)
	deliver()
	require.Less(t, leader.last, removal)
	require.Less(t, follower.last, removal)

	leader.held = false
	deliver()
	require.True(t, leader.node.sole())
	require.Equal(t, removal+1, leader.last)
	require.GreaterOrEqual(t, follower.last, removal)
}
