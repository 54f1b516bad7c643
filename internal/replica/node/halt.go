package node

// SetHalted tells whether the apply jobs wait for a snapshot. They will report no membership
// changes then, so the snapshot does not wait for them.
func (n *Node) SetHalted(halted bool) error {
	m := n.snapshot
	if n.halted = halted; !halted || m == nil {
		return nil
	}
	n.snapshot = nil
	return n.raw.Step(m)
}

// LastAppended returns the index of the last entry that is durable here.
func (n *Node) LastAppended() uint64 {
	last, _ := n.log.LastIndex() // a log in memory has no errors
	return last
}
