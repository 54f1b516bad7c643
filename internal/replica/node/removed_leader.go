package node

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// removedLeader is a message that a leader keeps sending after it was removed from a cluster of two
// voters. The last voter needs it: until that voter knows that the removal is committed, it
// believes that it needs the vote of the removed member. The message may be lost, so the removed
// member repeats it on each tick while it runs.
type removedLeader struct {
	to     uint64 // the last voter; 0 if this member was not removed
	commit uint64 // index of the removal
}

// applyConf tells raft about an applied membership change. index is the index of its entry.
func (n *Node) applyConf(cc *raftpb.ConfChange, index uint64) {
	// The member may have lost leadership between the commit and now. Then it knows no leader.
	leader := n.raw.BasicStatus().Lead
	led := n.votes() && (leader == uint64(n.cfg.ID) || leader == raft.None)
	n.conf = n.raw.ApplyConfChange(cc)
	n.reads.forgetDistance() // the quorum may be further away now
	n.confCommit = n.raw.BasicStatus().GetCommit()
	if n.role == raft.StateLeader {
		n.quorumContact.addVoters(n.now, n.conf)
	}
	if led && !n.votes() && len(n.conf.GetVoters()) == 1 {
		// Both voters have acknowledged every committed entry, so the last voter has this one.
		n.removedLeader = removedLeader{to: n.conf.GetVoters()[0], commit: index}
		n.sendRemovalCommit()
	}
}

// sendRemovalCommit tells the last voter that the removal is committed. The message has the newest
// term that this member knows: the last voter may have begun an election that it cannot win, and
// ignores older terms. That is safe, because the message has no entries, and only names a commit.
func (n *Node) sendRemovalCommit() {
	if f := &n.removedLeader; f.to != 0 {
		n.send(raftpb.MsgHeartbeat, f.to, n.Term()).Commit = new(f.commit)
	}
}
