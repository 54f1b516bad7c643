package memnet

import "net/netip"

// Break ends the connections for which the function returns true, as a failing proxy does. The
// bytes on their way are lost, and the readers see the end of the stream.
func (n *Network) Break(breaks func(from, to netip.AddrPort) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for p := range n.pipes {
		if breaks(p.from, p.to) {
			p.change(func() { p.packets, p.bytes = []packet{{}}, 0 })
		}
	}
}
