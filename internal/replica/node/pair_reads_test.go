package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// newPair returns a leader that has committed a command, and the request of a follower's read.
func newPair(t *testing.T) (c *trio, follower *member, request *raftpb.Message) {
	c = newTrio(t)
	c.run(5 * time.Second)
	leader := c.leader()
	leader.node.AllowPairReads(true)
	require.NoError(t, leader.node.Propose(cmds("a")))
	c.settle()

	follower = c.m[uint64(leader.node.Status().ID)%3+1]
	follower.node.Read()
	follower.work()
	require.Len(t, follower.out, 1)
	request, follower.out = follower.out[0], nil
	return c, follower, request
}

func typesOf(messages []*raftpb.Message) (types []raftpb.MessageType) {
	for _, m := range messages {
		types = append(types, m.GetType())
	}
	return types
}

func TestAFollowersReadTakesOneRoundTrip(t *testing.T) {
	c, follower, request := newPair(t)
	leader := c.leader()
	require.NoError(t, leader.node.Receive(request))
	leader.work()
	require.Equal(t, []raftpb.MessageType{raftpb.MsgReadIndexResp}, typesOf(leader.out))

	follower.node.now += 35 * time.Millisecond
	c.settle()
	require.Equal(t, []ReadsDone{{Count: 1, Index: leader.last}}, follower.reads)
	require.Equal(t, 70*time.Millisecond, follower.node.QuickestTrip(), "a write takes two")
}

func TestOtherReadsNeedHeartbeats(t *testing.T) {
	for name, change := range map[string]func(leader *Node, request *raftpb.Message){
		"of an etcd":     func(_ *Node, q *raftpb.Message) { q.LogTerm = nil },
		"beside an etcd": func(n *Node, _ *raftpb.Message) { n.AllowPairReads(false) },
		"of another term": func(_ *Node, q *raftpb.Message) {
			q.LogTerm = new(q.GetLogTerm() + 1)
		},
		"of no voter":   func(_ *Node, q *raftpb.Message) { q.From = new(uint64(9)) },
		"of the leader": func(_ *Node, q *raftpb.Message) { q.From = q.To },
		"during a change of the members": func(n *Node, _ *raftpb.Message) {
			require.NoError(t, n.ChangeMembers(&raftpb.ConfChange{
				Type: raftpb.ConfChangeAddNode.Enum(), NodeId: new(uint64(4))}))
		},
		"with four voters": func(n *Node, _ *raftpb.Message) { n.conf = voters(1, 2, 3, 4) },
	} {
		t.Run(name, func(t *testing.T) {
			c, _, request := newPair(t)
			leader := c.leader()
			change(leader.node, request)
			require.NoError(t, leader.node.Receive(request))
			leader.work()
			require.Contains(t, typesOf(leader.out), raftpb.MsgHeartbeat)
			require.NotContains(t, typesOf(leader.out), raftpb.MsgReadIndexResp)
		})
	}
}

func TestAForwardedRequestKeepsTheTermOfItsSender(t *testing.T) {
	c, follower, request := newPair(t)
	third := c.m[uint64(follower.node.Status().ID)%3+1]
	third.node.AllowPairReads(true)
	request.LogTerm = nil
	require.NoError(t, third.node.Receive(request))
	third.work()
	require.Equal(t, []raftpb.MessageType{raftpb.MsgReadIndex}, typesOf(third.out))
	require.Zero(t, third.out[0].GetLogTerm())
}

// A leader that has restarted is a follower in its old term.
func TestOnlyTheLeaderAnswersAsAPair(t *testing.T) {
	c, follower, request := newPair(t)
	third := c.m[uint64(follower.node.Status().ID)%3+1]
	third.node.AllowPairReads(true)
	require.NoError(t, third.node.Receive(request))
	third.work()
	require.Equal(t, []raftpb.MessageType{raftpb.MsgReadIndex}, typesOf(third.out))
}

// Another follower may apply an entry, and acknowledge it, before the leader has applied it.
func TestAPairReadHasTheEntriesThatTheLeaderHasNotApplied(t *testing.T) {
	c, _, request := newPair(t)
	leader := c.leader()
	leader.held = true // it applies no entry before its own disk has it
	require.NoError(t, leader.node.Propose(cmds("b")))
	c.settle()
	commit := leader.node.Status().Commit
	require.Less(t, leader.last, commit)

	require.NoError(t, leader.node.Receive(request))
	leader.work()
	require.Equal(t, []raftpb.MessageType{raftpb.MsgReadIndexResp}, typesOf(leader.out))
	require.Equal(t, commit, leader.out[0].GetIndex())
}

func TestTheTripToANewLeaderIsMeasuredAnew(t *testing.T) {
	c, follower, request := newPair(t)
	leader := c.leader()
	require.NoError(t, leader.node.Receive(request))
	c.settle()

	third := c.m[uint64(follower.node.Status().ID)%3+1] // it answers with heartbeats
	leader.node.Transfer(third.node.Status().ID)
	c.settle()
	require.Same(t, third, c.leader())
	follower.node.Read()
	follower.work()
	follower.node.now += 70 * time.Millisecond
	c.settle()
	require.Equal(t, 70*time.Millisecond, follower.node.QuickestTrip())
}
