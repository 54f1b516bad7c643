package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

func TestOnlyTheFirstLeaderSkipsTerms(t *testing.T) {
	const firstTerm = 1000
	for first, skips := range map[uint64]bool{1: false, 2: true} {
		c := newTrio(t)
		c.m[2].node.cfg.FirstTerm = firstTerm
		require.NoError(t, c.m[first].node.raw.Campaign())
		c.run(time.Second)
		c.leader().node.Transfer(2)
		c.run(time.Second)
		require.Same(t, c.m[2], c.leader())
		require.Equal(t, skips, c.leader().node.Term() > firstTerm)
	}
}

// A second raise of the revision would take it ahead of the clock.
func TestANewLeaderKnowsOfACommandThatIsNotCommittedYet(t *testing.T) {
	for _, command := range []string{"", "raise"} {
		m := &member{t: t}
		m.start(1, voters(1, 2, 3))
		receive := func(kind raftpb.MessageType, term uint64, entries ...*raftpb.Entry) {
			require.NoError(t, m.node.Receive(&raftpb.Message{Type: kind.Enum(), Term: &term,
				From: new(uint64(2)), To: new(uint64(1)), Entries: entries}))
			m.work()
		}
		receive(raftpb.MsgApp, 1,
			&raftpb.Entry{Index: new(uint64(1)), Term: new(uint64(1)), Data: []byte(command)})
		require.False(t, m.node.LeadsWithoutCommands(), "a follower")

		receive(raftpb.MsgTimeoutNow, 1)
		receive(raftpb.MsgVoteResp, 2)
		require.True(t, m.node.Status().IsLeader)
		require.Zero(t, m.last)
		require.Equal(t, command == "", m.node.LeadsWithoutCommands())
	}
}
