package node

import (
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// skipEarlyTerms makes a candidate begin again in Config.FirstTerm. Until its first election, a
// member keeps the term of its log, because that term shows that the cluster has never run.
func (n *Node) skipEarlyTerms() {
	if n.cfg.FirstTerm == 0 {
		return
	}
	switch s := n.raw.BasicStatus(); {
	case s.GetTerm() >= n.cfg.FirstTerm || s.Lead != raft.None:
		n.cfg.FirstTerm = 0 // the leader may be an etcd, or an earlier release
	case s.RaftState == raft.StateCandidate:
		n.enterTerm(n.cfg.FirstTerm)
		_ = n.raw.Campaign() // it returns no error
	}
}

// LeadsWithoutCommands reports whether this member leads, and all durable entries after the applied
// ones are empty.
func (n *Node) LeadsWithoutCommands() bool {
	if n.raw.BasicStatus().RaftState != raft.StateLeader {
		return false
	}
	if n.appended <= n.applied {
		return true
	}
	entries, err := n.log.Entries(n.applied+1, n.appended+1, math.MaxUint64)
	return err == nil &&
		!slices.ContainsFunc(entries, func(e *raftpb.Entry) bool { return len(e.GetData()) > 0 })
}
