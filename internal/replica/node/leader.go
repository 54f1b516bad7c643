package node

import (
	"cmp"
	"math"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// quorumContact records when each voter last answered this member. A leader that has not heard from
// a quorum for an election timeout cannot commit anything, and another member might be able to. So
// it steps down. Raft's own check (CheckQuorum) looks at whole intervals and may take twice as
// long.
type quorumContact struct {
	lastHeard map[uint64]time.Duration
	// steadySince is when each member began to answer without a gap of an election timeout.
	steadySince map[uint64]time.Duration
}

// reset forgets everything and treats all voters as if they had answered now.
func (c *quorumContact) reset(now time.Duration, conf *raftpb.ConfState) {
	clear(c.lastHeard)
	c.steadySince = map[uint64]time.Duration{}
	c.addVoters(now, conf)
}

// addVoters treats new voters as if they had answered now.
func (c *quorumContact) addVoters(now time.Duration, conf *raftpb.ConfState) {
	for _, id := range conf.GetVoters() {
		if _, ok := c.lastHeard[id]; !ok {
			c.lastHeard[id] = now
		}
	}
}

// quorum reports whether a majority of the voters has answered since the given time. The member
// itself (self) counts as a voter that has answered.
func (c *quorumContact) quorum(self uint64, conf *raftpb.ConfState, since time.Duration) bool {
	voters, n := conf.GetVoters(), 0
	for _, id := range voters {
		if id == self || c.lastHeard[id] >= since {
			n++
		}
	}
	return n > len(voters)/2
}

func (n *Node) electionTimeout() time.Duration {
	return n.cfg.Tick * time.Duration(n.cfg.ElectionTicks)
}

// checkQuorumContact makes a leader step down that has lost its quorum or whose log has stalled.
func (n *Node) checkQuorumContact() {
	if n.role != raft.StateLeader {
		return
	}
	n.noteSteady()
	// A member may be elected after its log has stalled, by votes that it requested before.
	if n.mustNotLead() ||
		!n.quorumContact.quorum(uint64(n.cfg.ID), n.conf, n.now-n.electionTimeout()) {
		n.GiveUp()
	}
}

// GiveUp ends this member's leadership. It asks the best successor to call an election at once, but
// steps down even if that message is lost. The only voter keeps leading.
func (n *Node) GiveUp() {
	if n.raw.BasicStatus().RaftState != raft.StateLeader || n.sole() {
		return
	}
	term := n.raw.BasicStatus().GetTerm()
	if to := n.successor(); to != 0 {
		n.send(raftpb.MsgTimeoutNow, to, term)
	}
	n.enterTerm(term + 1)
}

// SetStalled tells the node whether its disk fails to write the log in time. A stalled member gives
// up leadership and starts no election.
func (n *Node) SetStalled(stalled bool) {
	n.stalled = stalled
	if stalled {
		n.GiveUp()
	}
}

// successor returns the other voter whose log reaches furthest, among those that answer. Among
// equal logs it prefers the higher priority, and then the voter that answered last. It returns 0
// if there is no other voter.
func (n *Node) successor() uint64 {
	var best uint64
	var most uint64
	n.raw.WithProgress(func(id uint64, typ raft.ProgressType, pr tracker.Progress) {
		if id == uint64(n.cfg.ID) || typ == raft.ProgressTypeLearner {
			return
		}
		if !n.Answers(cluster.ID(id)) {
			pr.Match = 0 // an old position says nothing of its health
		}
		if best == 0 || cmp.Or(cmp.Compare(pr.Match, most),
			cmp.Compare(n.priority(id), n.priority(best)),
			cmp.Compare(n.quorumContact.lastHeard[id],
				n.quorumContact.lastHeard[best])) > 0 {
			best, most = id, pr.Match
		}
	})
	return best
}

// priority is lowest for a voter that may have stopped a moment ago.
func (n *Node) priority(id uint64) int {
	if n.cfg.Priority == nil || n.now-n.quorumContact.lastHeard[id] > freshTicks*n.cfg.Tick {
		return math.MinInt
	}
	return n.cfg.Priority(cluster.ID(id))
}

// Transfer moves leadership to a voter as soon as that voter has the whole log. Raft gives up the
// transfer after an election timeout.
func (n *Node) Transfer(to cluster.ID) { n.raw.TransferLeader(uint64(to)) }

// Successor returns the voter that is best placed to lead next, or 0 if there is none.
func (n *Node) Successor() cluster.ID { return cluster.ID(n.successor()) }

// Progress returns the last index up to which a member's log is known to match the leader's, and
// the leader's last index. ok is false if this member does not lead or does not know id.
func (n *Node) Progress(id cluster.ID) (match, last uint64, ok bool) {
	n.raw.WithProgress(func(other uint64, _ raft.ProgressType, pr tracker.Progress) {
		switch other {
		case uint64(id):
			match, ok = pr.Match, true
		case uint64(n.cfg.ID):
			last = pr.Match
		}
	})
	if id == n.cfg.ID {
		last = match
	}
	return match, last, ok && n.role == raft.StateLeader
}

// Unreachable reports to raft that messages to a member were lost.
func (n *Node) Unreachable(id cluster.ID) { n.raw.ReportUnreachable(uint64(id)) }
