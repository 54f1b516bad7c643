package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

func TestAFollowerDoesNotAnswerAMessageThatOnlyCommits(t *testing.T) {
	m := &member{t: t}
	m.start(2, voters(1, 2, 3))
	m.work()
	// app has the entries up to last, all of term 1.
	app := func(term, after, last, commit uint64) *raftpb.Message {
		app := &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)),
			Term: &term, Index: &after, LogTerm: new(min(after, 1)), Commit: &commit}
		for i := after + 1; i <= last; i++ {
			app.Entries = append(app.Entries, &raftpb.Entry{Index: &i, Term: new(uint64(1))})
		}
		return app
	}
	responses := func(messages ...*raftpb.Message) int {
		m.out = nil
		for _, message := range messages {
			require.NoError(t, m.node.Receive(message))
		}
		m.work()
		return len(m.out)
	}
	require.Equal(t, 1, responses(app(1, 0, 9, 0)), "entries")
	require.Zero(t, responses(app(1, 9, 9, 1)), "only a commit")
	require.EqualValues(t, 1, m.last, "the commit takes effect")
	require.Equal(t, 1, responses(app(1, 9, 9, 1)), "the leader asks again")
	require.Equal(t, 1, responses(app(1, 9, 9, 2), app(1, 9, 9, 2)), "both at once")
	require.Equal(t, 1, responses(app(1, 9, 9, 3), app(1, 9, 10, 3)), "a commit, and entries")
	require.Equal(t, 1, responses(app(1, 11, 11, 4)), "entries were lost")
	require.True(t, m.out[0].GetReject())
	require.Equal(t, 1, responses(app(2, 10, 10, 4)), "a new leader")
	require.Zero(t, responses(app(2, 10, 10, 5)))
	require.Equal(t, 1, responses(app(2, 0, 0, 0)), "askHowFar")

	m.start(2, voters(1, 2, 3))
	m.work()
	require.Equal(t, 1, responses(app(2, 10, 10, 6)), "a crash may have lost the acknowledgement")
}

// The response to the commit would have made up for the loss. Now the next heartbeat does.
func TestALeaderLearnsOfALostAcknowledgementWithinATick(t *testing.T) {
	for _, probing := range []bool{false, true} {
		c := newTrio(t)
		c.run(5 * time.Second)
		leader := c.leader()
		id := uint64(leader.node.cfg.ID)%3 + 1
		follower := c.m[id]

		require.NoError(t, leader.node.Propose(cmds("a")))
		leader.work()
		for _, m := range leader.out {
			require.NoError(t, c.m[m.GetTo()].node.Receive(m))
		}
		leader.out = nil
		follower.work()
		require.Equal(t, []raftpb.MessageType{raftpb.MsgAppResp}, typesOf(follower.out))
		follower.out = nil
		c.settle()
		require.Equal(t, []string{"a"}, follower.applied)
		match, last, _ := leader.node.Progress(cluster.ID(id))
		require.Less(t, match, last)

		if probing {
			leader.node.Unreachable(cluster.ID(id))
		}
		c.run(tick)
		progress := leader.node.raw.Status().Progress[id]
		require.Equal(t, last, progress.Match)
		require.Equal(t, tracker.StateReplicate, progress.State)
		require.Zero(t, progress.Inflights.Count())
	}
}
