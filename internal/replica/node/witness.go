package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

// witness protects the cluster from members that have lost data, which raft assumes never happens.
// See docs/decisions/integrity.md#lost-data.
type witness struct {
	others      []cluster.Progress // at most one for each member
	seen        []cluster.Progress // the same, without what was remembered at the start
	durableTerm uint64
	committed   Position // no member with less may lead: another one has applied this entry
	hearing     cluster.Hearing
	recovers    bool // this member has started from an older copy, and has not caught up yet
}

func (n *Node) startWitness() {
	others := slices.DeleteFunc(slices.Clone(n.cfg.Remembered), func(p cluster.Progress) bool {
		return p.Member == n.cfg.ID
	})
	n.witness = witness{others: others, durableTerm: n.cfg.HardState.GetTerm()}
	n.witness.hearing.Older = len(others) < len(n.cfg.Remembered) && !n.sole()
}

// Hearing returns what the other members have said of themselves and of this one.
func (n *Node) Hearing() *cluster.Hearing { return &n.witness.hearing }

// Witness returns what this member knows of its own progress, and of that of the others.
func (n *Node) Witness(holds history.Position) cluster.Witness {
	n.noteProgress()
	term, _ := n.log.Term(n.applied) // the log keeps the term of the applied entry
	w := cluster.Witness{
		Own: cluster.Progress{Member: n.cfg.ID, Term: n.witness.durableTerm,
			Index: min(n.applied, n.appended)},
		EntryTerm: term,
		Others:    slices.Clone(n.witness.others),
		Holds:     &holds,
	}
	// The list names this member until it has caught up, so that a restart waits again.
	n.witness.recovers = n.Hearing().Older || n.witness.recovers && n.lacksCommitted()
	if n.witness.recovers {
		w.Others = append(w.Others, cluster.Progress{Member: n.cfg.ID})
	}
	if log := n.logState(); holds.History != nil {
		w.Run = &cluster.Run{Seen: slices.Clone(n.witness.seen),
			Last: cluster.Progress{Member: n.cfg.ID, Term: log.LastTerm, Index: log.LastIndex}}
	}
	return w
}

// Self describes this member for its Hearing.
func (n *Node) Self(holds history.Position) cluster.Self {
	me := cluster.Self{Log: n.logState(), Holds: holds}
	for _, id := range n.conf.GetVoters() {
		me.Voters = append(me.Voters, cluster.ID(id))
	}
	return me
}

// Hear takes what another member knows. It does not keep what that member says of third ones: a
// member that was left out of a restore would spoil the memory of all.
func (n *Node) Hear(holds history.Position, w *cluster.Witness) {
	rejoin := n.Hearing().Hear(n.Self(holds), w)
	if n.Hearing().Foreign(w.Asked()) {
		return
	}
	// After all members have gone back to copies, a later term can have lower indexes.
	later := w.Run != nil && w.EntryTerm > cluster.ProgressOf(n.cfg.Remembered, w.Own.Member).Term
	for i, o := range n.witness.others {
		if later && o.Member == w.Own.Member {
			n.witness.others[i].Index = cluster.ProgressOf(n.witness.seen, o.Member).Index
		}
	}
	n.remember(w.Own)
	n.requireOfLeaders(Position{Index: w.Own.Index, Term: w.EntryTerm})
	if rejoin != nil {
		n.witness.recovers = true
		n.requireOfLeaders(Position{Index: rejoin.Longest.Index, Term: rejoin.Longest.Term})
		n.enterTerm(rejoin.Term)
	}
}

func (n *Node) requireOfLeaders(at Position) {
	if n.witness.committed.before(at) {
		n.witness.committed = at
	}
}

// ForgetMembers drops the progress of members that were removed.
func (n *Node) ForgetMembers(removed func(cluster.ID) bool) {
	gone := func(p cluster.Progress) bool { return removed(p.Member) }
	n.witness.others = slices.DeleteFunc(n.witness.others, gone)
	n.witness.seen = slices.DeleteFunc(n.witness.seen, gone)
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
	n.witness.others = n.raised(n.witness.others, p)
	n.witness.seen = n.raised(n.witness.seen, p)
}

func (n *Node) raised(all []cluster.Progress, p cluster.Progress) []cluster.Progress {
	for i := range all {
		if o := &all[i]; o.Member == p.Member {
			o.Term, o.Index = max(o.Term, p.Term), max(o.Index, p.Index)
			return all
		}
	}
	id := uint64(p.Member)
	if p.Member != n.cfg.ID &&
		(slices.Contains(n.conf.GetVoters(), id) || slices.Contains(n.conf.GetLearners(), id)) {
		return append(all, p)
	}
	return all
}

// unsafe reports whether raft must not get a message, because a member has lost data or has others.
func (n *Node) unsafe(m *raftpb.Message) bool {
	w := &n.witness
	if w.hearing.Silences(cluster.ID(m.GetFrom())) {
		return true
	}
	switch m.GetType() {
	case raftpb.MsgHeartbeat:
		// A heartbeat commits only entries that its receiver has acknowledged.
		if m.GetCommit() > n.appended {
			w.hearing.Refusal = &cluster.DataLossError{
				Has: n.logState(), Witness: cluster.ID(m.GetFrom()),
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
