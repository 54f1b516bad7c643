package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// confChangeGate tells a leader when it may propose a membership change: after it has applied the
// previous change and the first entry of its term. Raft replaces an earlier proposal by an empty
// entry and does not report that, so the caller would wait for nothing.
type confChangeGate struct {
	term    uint64
	index   uint64
	pending bool // a change was proposed and is not in the log yet, so its index is unknown
}

// noteEntries records the first index of the term and the index of the last membership change.
// Drain calls it for entries on their way to the log.
func (g *confChangeGate) noteEntries(entries []*raftpb.Entry, n *Node) {
	s := n.raw.BasicStatus()
	if s.RaftState != raft.StateLeader {
		return
	}
	for _, e := range entries {
		switch {
		case e.GetTerm() != s.GetTerm():
		case g.term != s.GetTerm():
			*g = confChangeGate{term: s.GetTerm(), index: e.GetIndex()}
		case e.GetType() != raftpb.EntryNormal:
			g.index = e.GetIndex()
		}
	}
	g.pending = false
}

// canChangeMembers reports whether raft would accept a membership change now. A follower always
// says yes: its leader decides.
func (n *Node) canChangeMembers() bool {
	s := n.raw.BasicStatus()
	if s.RaftState != raft.StateLeader {
		return true
	}
	return n.confChangeGate.term == s.GetTerm() && !n.confChangeGate.pending &&
		n.confChangeGate.index <= n.applied
}

// ChangesMembers reports whether a leader has a membership change in its log that is not applied,
// or does not know yet.
func (n *Node) ChangesMembers() bool { return !n.canChangeMembers() }

// noteChange records that a membership change was proposed, unless err is set. It returns err.
func (n *Node) noteChange(err error) error {
	if s := n.raw.BasicStatus(); err == nil && s.RaftState == raft.StateLeader &&
		n.confChangeGate.term == s.GetTerm() {
		n.confChangeGate.pending = true
	}
	return err
}

func changesMembers(m *raftpb.Message) bool {
	return slices.ContainsFunc(m.GetEntries(), func(e *raftpb.Entry) bool {
		return e.GetType() != raftpb.EntryNormal
	})
}
