package node

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// earlyElection is an election that does not wait for the election timeout, because the leader's
// process has ended, or the leader is silent or has stepped down, or the cluster is new.
type earlyElection struct {
	next  time.Duration
	until time.Duration
	term  uint64   // an election in a later term delays next
	last  Position // of the log, as this member's last pre-vote has told it
}

// electionStep is the time between the early elections of two members. Members start in the order
// of their IDs, so that usually only one campaigns at a time.
const electionStep = 40 * time.Millisecond

// Down tells the node that no process listens at a member's address any more. If that member was
// the leader, this member calls an election at once. A false report does no harm: members that
// still hear from the leader refuse their votes.
func (n *Node) Down(id cluster.ID) {
	n.forgetLearner(id)
	n.suspicion.forget(uint64(id))
	if uint64(id) != n.raw.BasicStatus().Lead || id == n.cfg.ID || !n.votes() {
		return
	}
	_ = n.raw.ForgetLeader()
	n.planElection(id, 0)
	n.campaignEarly()
}

// bootstrapTerm is the term of the entries with which a new cluster begins. No member leads in it.
const bootstrapTerm = 1

// planFirstElection plans an early election if this member has never seen a leader. It needs
// pre-votes, because the others may have begun without this member, and have a leader already.
func (n *Node) planFirstElection() {
	if n.cfg.PreVote && n.Term() <= bootstrapTerm && n.votes() && !n.sole() && !n.mustNotLead() {
		// The members still connect to each other, so their turns lie a further tick apart.
		const nobody = cluster.ID(raft.None)
		n.planElection(nobody, n.rankWithout(nobody)*n.cfg.Tick)
	}
}

// campaignTransfer is the context that raft puts into a vote request when the leader has asked the
// candidate to take over.
const campaignTransfer = "CampaignTransfer"

// campaignInstead plans an early election after this member has refused its vote to the successor
// that the leader chose. The successor may lack entries that this member has, because the leader's
// request can overtake entries that it sent earlier. The old leader has stepped down, so without
// this election all members would wait for their election timeouts.
func (n *Node) campaignInstead(request *raftpb.Message) {
	s := n.raw.BasicStatus()
	if string(request.GetContext()) != campaignTransfer || request.GetTerm() != s.GetTerm() ||
		s.GetVote() == request.GetFrom() ||
		s.Lead != raft.None || !n.votes() {
		return
	}
	n.planElection(cluster.ID(request.GetFrom()), electionStep)
}

// noteRival takes a request for a vote. If this member is a candidate in the same term, the votes
// are probably split. So the next early election does not wait for this one.
func (n *Node) noteRival(request *raftpb.Message) {
	if s := n.raw.BasicStatus(); request.GetTerm() == s.GetTerm() && s.GetVote() == s.ID {
		n.earlyElection.term = s.GetTerm()
	}
}

// outranks reports whether this member and the sender of a pre-vote both campaign early, and this
// one should win: it has the longer log, or else the lower ID. If a message takes longer than
// electionStep, both would get their pre-votes and then split the votes.
func (n *Node) outranks(request *raftpb.Message) bool {
	s := n.raw.BasicStatus()
	if s.RaftState != raft.StatePreCandidate || n.now >= n.earlyElection.until ||
		request.GetTerm() != s.GetTerm()+1 || n.stalled || n.lacksCommitted() {
		return false
	}
	own := n.earlyElection.last
	other := Position{Index: request.GetIndex(), Term: request.GetLogTerm()}
	return other.before(own) || other == own && s.ID < request.GetFrom()
}

// planElection plans an early election after the given time. The voters other than the given member
// take turns.
func (n *Node) planElection(other cluster.ID, after time.Duration) {
	n.earlyElection = earlyElection{next: n.now + after + n.rankWithout(other)*electionStep,
		until: n.now + n.electionTimeout(), term: n.Term()}
}

// rankWithout returns the number of voters whose turn comes before that of this member.
func (n *Node) rankWithout(other cluster.ID) (rank time.Duration) {
	for _, v := range n.conf.GetVoters() {
		if v != uint64(other) && v < uint64(n.cfg.ID) {
			rank++
		}
	}
	return rank
}

// campaignEarly calls the planned early election when it is due. It drops the plan if there is a
// leader, or if an election timeout has passed.
func (n *Node) campaignEarly() {
	if n.earlyElection.until == 0 {
		return
	}
	if s := n.raw.BasicStatus(); s.Lead != raft.None || n.now >= n.earlyElection.until ||
		n.stalled ||
		!n.votes() {
		n.earlyElection = earlyElection{}
		return
	}
	if n.now < n.earlyElection.next {
		return
	}
	e, turn := &n.earlyElection, time.Duration(len(n.conf.GetVoters()))*electionStep
	e.next = n.now + turn
	if e.term != n.Term() {
		// An election has begun, and another one would end it. It needs a round trip and two syncs.
		e.next, e.term = e.next+3*turn, n.Term()
		return
	}
	if !n.awaitsVotes() {
		_ = n.raw.Campaign()
	}
}
