package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// witness protects the cluster from members that have lost data, which raft assumes never happens.
// See docs/decisions/0030-members-remember-each-other.md.
type witness struct {
	others      []cluster.Progress // at most one for each member
	durableTerm uint64
	committed   Position               // the latest entry that another member says it has applied
	loss        *cluster.DataLossError // of this member, which is silent from then on
}

// DataLoss returns the proof that this member has lost data, or nil.
func (n *Node) DataLoss() *cluster.DataLossError { return n.witness.loss }

// Witness returns what this member knows of its own progress, and of that of the others.
func (n *Node) Witness() cluster.Witness {
	n.noteProgress()
	term, _ := n.log.Term(n.applied) // the log keeps the term of the applied entry
	return cluster.Witness{
		Own: cluster.Progress{Member: n.cfg.ID, Term: n.witness.durableTerm,
			Index: min(n.applied, n.appended)},
		EntryTerm: term,
		Others:    slices.Clone(n.witness.others),
	}
}

// Hear takes what another member knows. It does not keep what that member says of third ones: a
// member that was left out of a restore would spoil the memory of all.
func (n *Node) Hear(w *cluster.Witness) {
	if n.witness.loss == nil {
		n.witness.loss = n.logState().Check(w)
	}
	n.remember(w.Own)
	if at := (Position{Index: w.Own.Index, Term: w.EntryTerm}); n.witness.committed.before(at) {
		n.witness.committed = at
	}
}

// ForgetMembers drops the progress of members that were removed.
func (n *Node) ForgetMembers(removed func(cluster.ID) bool) {
	n.witness.others = slices.DeleteFunc(n.witness.others, func(p cluster.Progress) bool {
		return removed(p.Member)
	})
}

func (p Position) before(o Position) bool {
	return p.Term < o.Term || p.Term == o.Term && p.Index < o.Index
}

func (n *Node) logState() cluster.LogState {
	s := n.raw.BasicStatus()
	term, _ := n.log.Term(n.appended) // the log has its last entry
	return cluster.LogState{Member: n.cfg.ID, Term: s.GetTerm(), Vote: cluster.ID(s.GetVote()),
		LastIndex: n.appended, LastTerm: term}
}

// noteProgress remembers what raft knows of other members. Raft forgets it at each election.
func (n *Node) noteProgress() {
	s := n.raw.BasicStatus()
	if s.RaftState != raft.StateLeader {
		n.remember(cluster.Progress{Member: cluster.ID(s.Lead), Term: s.GetTerm()})
		return
	}
	n.raw.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if pr.Match > 0 { // the member has acknowledged entries in this term
			n.remember(cluster.Progress{Member: cluster.ID(id), Term: s.GetTerm(),
				Index: min(pr.Match, s.GetCommit())})
		}
	})
}

func (n *Node) remember(p cluster.Progress) {
	for i := range n.witness.others {
		if o := &n.witness.others[i]; o.Member == p.Member {
			o.Term, o.Index = max(o.Term, p.Term), max(o.Index, p.Index)
			return
		}
	}
	id := uint64(p.Member)
	if p.Member != n.cfg.ID &&
		(slices.Contains(n.conf.GetVoters(), id) || slices.Contains(n.conf.GetLearners(), id)) {
		n.witness.others = append(n.witness.others, p)
	}
}

// unsafe reports whether raft must not get a message, because a member has lost data.
func (n *Node) unsafe(m *raftpb.Message) bool {
	w := &n.witness
	if w.loss != nil {
		return true
	}
	switch m.GetType() {
	case raftpb.MsgHeartbeat:
		// A heartbeat commits only entries that its receiver has acknowledged.
		if m.GetCommit() > n.appended {
			w.loss = &cluster.DataLossError{Has: n.logState(), Witness: cluster.ID(m.GetFrom()),
				Had: cluster.Progress{Member: n.cfg.ID, Term: m.GetTerm(), Index: m.GetCommit()}}
			return true
		}
	// A candidate that lacks a committed entry can win only with the vote of a member that has lost
	// this entry. If this member has the entry, raft refuses the candidate.
	case raftpb.MsgVote, raftpb.MsgPreVote:
		candidate := Position{Index: m.GetIndex(), Term: m.GetLogTerm()}
		return n.lacksCommitted() && candidate.before(w.committed)
	case raftpb.MsgVoteResp, raftpb.MsgPreVoteResp:
		return n.lacksCommitted() && !m.GetReject()
	}
	return false
}

func (n *Node) lacksCommitted() bool {
	l := n.logState()
	return Position{Index: l.LastIndex, Term: l.LastTerm}.before(n.witness.committed)
}
