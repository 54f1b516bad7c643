package node

import "go.etcd.io/raft/v3"

// A quarantined member votes, so it can have committed entries that no other running member has.
// Nobody else can win an election then. So it leads until a quorum has its log, and no longer.
// Meanwhile it accepts no proposal and sends no snapshot: only its log is sound. For this package,
// a member with the alarm CORRUPT is quarantined, too.

// othersStandWithin is the number of election timeouts after which each other voter has campaigned.
const othersStandWithin = 2

// SetQuarantined tells whether a stalled member can write its log, and only its data are wrong.
func (n *Node) SetQuarantined(quarantined bool) { n.quarantined = quarantined }

// mustNotLead reports whether this member has to step down, and may start no election.
func (n *Node) mustNotLead() bool {
	if !n.stalled || !n.quarantined {
		return n.stalled
	}
	s := n.raw.BasicStatus()
	if s.RaftState != raft.StateLeader {
		return n.contact.silentTicks < othersStandWithin*n.cfg.ElectionTicks
	}
	term, err := n.log.Term(s.GetCommit())
	return err != nil || term == s.GetTerm() // an error: others were quicker than this disk
}

// passesLogOn reports whether this member leads in quarantine.
func (n *Node) passesLogOn() bool {
	return n.quarantined && n.raw.BasicStatus().RaftState == raft.StateLeader
}

// endPassingOn steps down before the first entry of the term is applied. After that entry, the
// replica would do a leader's duties with its wrong data.
func (n *Node) endPassingOn() {
	if n.passesLogOn() && n.mustNotLead() {
		n.contact.silentTicks = 0
		n.GiveUp()
	}
}
