package node

import "go.etcd.io/raft/v3"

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
