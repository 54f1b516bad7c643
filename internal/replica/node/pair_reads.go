package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
)

// With up to three voters, a follower and its leader are a quorum. So the leader needs no round of
// heartbeats for the reads and renewals of a follower.
// docs/decisions/reads.md#a-follower-and-its-leader-are-a-quorum has the proof.

// PairSabotage drops one condition of the proof on purpose, as replica.Sabotage does.
type PairSabotage struct {
	AnyRole   bool // condition 1
	AnyCommit bool // condition 2
	AnySender bool // condition 3
	AnySize   bool // condition 4
}

// readPair is what a member knows when a request for a read index arrives.
type readPair struct {
	// leadsTerm is set if it leads in the term that the sender had after its reads had come.
	leadsTerm bool
	// settled is set if it has applied the first entry of its term, and each membership change.
	settled bool
	// bothVote is set if it and the sender are two different voters.
	bothVote bool
	voters   int
}

// isQuorum reports whether the request itself shows what a round of heartbeats would.
func (p readPair) isQuorum(bad *PairSabotage) bool {
	switch {
	case !p.leadsTerm && !sabotage.On(bad.AnyRole):
		return false // its commit index may be old
	case !p.settled && !sabotage.On(bad.AnyCommit):
		return false // it may not know all that earlier leaders have committed
	case !p.bothVote && !sabotage.On(bad.AnySender):
		return false // a learner or a removed member has no part in an election
	case p.voters > 3 && !sabotage.On(bad.AnySize):
		return false // the other voters could elect a leader without these two
	}
	return true
}

// AllowPairReads tells whether this member may answer a follower without a round of heartbeats.
func (n *Node) AllowPairReads(allowed bool) { n.reads.pairsAllowed = allowed }

// markOwnRead puts the present term into a request of this member for a read index. Raft leaves
// LogTerm empty there, so a request of an etcd or an earlier cairn has no term.
func (n *Node) markOwnRead(request *raftpb.Message) {
	if request.GetFrom() == uint64(n.cfg.ID) {
		request.LogTerm = new(n.Term())
	}
}

// PairIndex returns a read index for what came to another member before that member had the given
// term. ok is false if only a round of heartbeats can give one. The term 0 stands for none.
func (n *Node) PairIndex(from, term uint64) (index uint64, ok bool) {
	if !n.reads.pairsAllowed || term == 0 {
		return 0, false
	}
	s, voters := n.raw.BasicStatus(), n.conf.GetVoters()
	pair := readPair{
		leadsTerm: s.RaftState == raft.StateLeader && s.GetTerm() == term,
		settled:   n.canChangeMembers(),
		bothVote:  n.votes() && from != s.ID && slices.Contains(voters, from),
		voters:    len(voters),
	}
	return s.GetCommit(), pair.isQuorum(&n.cfg.PairSabotage)
}

// answerAsPair reports whether it has answered a request for a read index. Otherwise raft does.
func (n *Node) answerAsPair(request *raftpb.Message) bool {
	index, ok := n.PairIndex(request.GetFrom(), request.GetLogTerm())
	if !ok {
		return false
	}

	term := n.Term()
	response := n.send(raftpb.MsgReadIndexResp, request.GetFrom(), term)
	response.Index, response.Entries = new(index), request.GetEntries()
	response.LogTerm = new(term) // see QuickestTrip
	return true
}
