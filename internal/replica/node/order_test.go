package node

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

func TestProposalOrder(t *testing.T) {
	var o proposalOrder
	accepts := func(member, life, number uint64) bool {
		m := &raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &member, Commit: &life,
			Index: &number}
		if o.overtaken(m) {
			return false
		}
		o.accepted(m)
		return true
	}
	require.True(t, accepts(1, 70, 5))
	require.False(t, accepts(1, 70, 4))
	require.False(t, accepts(1, 70, 5))
	require.True(t, accepts(1, 0, 0), "without a number")
	require.True(t, accepts(2, 70, 1), "another member")
	require.True(t, accepts(1, 60, 1), "after a restart, with a clock that went back")
	require.False(t, accepts(1, 70, 4), "a late message of the process before")

	for life := range uint64(2 * maxSenders) { // member 3 starts again and again
		require.True(t, accepts(3, life, 1))
		require.False(t, accepts(2, 70, life+1), "a sender that goes on is not forgotten")
		require.True(t, accepts(2, 70, life+2))
	}
	require.Len(t, o.senders, maxSenders)
}
