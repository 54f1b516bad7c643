package node

import "time"

// HeardQuorumSince reports whether a quorum has answered this leader since the Tick of that time.
func (n *Node) HeardQuorumSince(tick time.Duration) bool {
	return n.quorumContact.quorum(uint64(n.cfg.ID), n.conf, tick)
}

// HasUnapplied reports whether the durable log has entries that are not applied.
func (n *Node) HasUnapplied() bool { return n.appended > n.applied }
