package node

import (
	"encoding/binary"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// contact measures whether this member reaches a leader with a quorum. It counts the ticks that the
// member has seen, and not the time: in a pause of its own process it could hear nobody.
type contact struct {
	lastTick    time.Duration
	silentTicks int // since the leader was heard; on a leader, since a quorum was heard
	// A follower may hear a leader that does not hear it. So it asks for a read index now and then.
	probes     int // since the last read index
	quietTicks int // since the last read index
}

// patienceTicks is half of the election timeout.
func (n *Node) patienceTicks() int { return max(3, n.cfg.ElectionTicks/2) }

// LostContact reports whether this member has not reached a leader with a quorum for a while.
func (n *Node) LostContact() bool {
	return max(n.contact.silentTicks, n.contact.probes) > n.patienceTicks()
}

// ResetContact gives the member its full patience again.
func (n *Node) ResetContact() { n.contact.silentTicks, n.contact.probes = 0, 0 }

// Probe checks now and then that the leader hears this follower, and at once if writes wait for the
// leader. Call it once in each tick.
func (n *Node) Probe(writesWait bool) {
	c := &n.contact
	if n.role == raft.StateLeader {
		c.probes = c.silentTicks // it goes on counting if another member takes over
		return
	}
	c.quietTicks++
	if writesWait || len(n.reads.rounds) > 0 || c.probes > 0 ||
		c.quietTicks >= n.cfg.ElectionTicks {
		c.probes++
		n.sendProbe()
	}
}

// sendProbe asks for a read index that no read waits for: its context is longer than theirs.
func (n *Node) sendProbe() {
	life := binary.BigEndian.AppendUint64(nil, n.cfg.Life)
	n.raw.ReadIndex(binary.BigEndian.AppendUint64(life, uint64(n.now)))
}

// tickContact counts a tick.
func (n *Node) tickContact() {
	c := &n.contact
	c.silentTicks++
	if n.role == raft.StateLeader && n.quorumContact.quorum(uint64(n.cfg.ID), n.conf, c.lastTick) {
		c.silentTicks = 1
	}
	c.lastTick = n.now
	// Raft gets no ticks on a member that may not lead. It would trust a silent leader for ever,
	// and ignore all requests for votes.
	if n.stalled && c.silentTicks >= n.cfg.ElectionTicks {
		_ = n.raw.ForgetLeader() // it returns no error
	}
}

func (n *Node) noteContact(m *raftpb.Message) {
	if t := m.GetType(); (t == raftpb.MsgApp || t == raftpb.MsgHeartbeat) &&
		n.contact.silentTicks > 0 && m.GetTerm() >= n.Term() {
		n.contact.silentTicks = 0
	}
}

// noteReadIndex takes the answer to a read or a probe.
func (n *Node) noteReadIndex(index uint64) {
	n.contact.probes, n.contact.quietTicks = 0, 0
	n.leaderCommit = max(n.leaderCommit, index)
}

// contactNewLeader follows an election. The new leader has to answer the open probes.
func (n *Node) contactNewLeader() {
	if n.role == raft.StateLeader {
		n.ResetContact()
	} else if n.contact.probes > 0 {
		n.sendProbe()
		n.reads.again = true
	}
}

// KnownCommit returns the highest index that is known to be committed. This member may not have
// the entry yet.
func (n *Node) KnownCommit() uint64 {
	return max(n.leaderCommit, n.raw.BasicStatus().GetCommit())
}

// Ticks returns the number of ticks that this member has seen. A pause counts as one.
func (n *Node) Ticks() int { return n.ticks }
