package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// The leader of two voters is removed, and the messages that would tell the other voter about the
// commit are lost. The removed member has the longer log, so it would not vote for the other one.
func TestLastVoterLearnsThatTheOtherIsRemoved(t *testing.T) {
	t.Run("in the same term", func(t *testing.T) { removeLeaderOfTwo(t, false) })
	t.Run("after a late transfer", func(t *testing.T) { removeLeaderOfTwo(t, true) })
}

func removeLeaderOfTwo(t *testing.T, transfer bool) {
	m := map[uint64]*member{1: {t: t}, 2: {t: t}}
	for id, x := range m {
		x.start(cluster.ID(id), voters(1, 2))
	}
	now := time.Duration(0)
	deliver := func(lose func(*raftpb.Message) bool) {
		for range 20 {
			for id := uint64(1); id <= 2; id++ {
				m[id].work()
				out := m[id].out
				m[id].out = nil
				for _, msg := range out {
					if !lose(msg) {
						_ = m[msg.GetTo()].node.Receive(msg)
					}
				}
			}
		}
	}
	run := func(d time.Duration, lose func(*raftpb.Message) bool) {
		for end := now + d; now < end; now += tick {
			for id := uint64(1); id <= 2; id++ {
				m[id].node.Tick(now)
			}
			deliver(lose)
		}
	}
	run(5*time.Second, func(*raftpb.Message) bool { return false })
	l, other := m[1], m[2]
	if other.node.Status().IsLeader {
		l, other = other, l
	}
	gone, stays := uint64(l.node.Status().ID), other.node.Status().ID
	require.NoError(t,
		l.node.ChangeMembers(&raftpb.ConfChange{Type: raftpb.ConfChangeRemoveNode.Enum(),
			NodeId: &gone}))
	removal := l.last + 1
	deliver(func(msg *raftpb.Message) bool {
		if msg.GetFrom() == gone && len(msg.GetEntries()) > 0 {
			_ = l.node.Propose(cmds("behind")) // its log becomes longer than the other one's
		}
		return msg.GetFrom() == gone && len(msg.GetEntries()) == 0 || len(msg.GetEntries()) > 0 &&
			msg.GetEntries()[0].GetIndex() > removal
	})
	require.Equal(t, removal, l.last)
	require.Less(t, other.last, removal)
	require.False(t, l.node.Status().IsLeader)
	if transfer { // the other voter begins a new term, which it cannot win
		require.NoError(t, other.node.Receive(&raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(),
			From: &gone, To: new(uint64(stays)), Term: new(l.node.Term())}))
	}

	run(time.Second, func(*raftpb.Message) bool { return false })
	require.True(t, other.node.sole())
	require.Equal(t, stays, other.node.Status().Leader)
	require.NoError(t, other.node.Propose(cmds("alone")))
	other.work()
	require.Contains(t, other.applied, "alone")
}
