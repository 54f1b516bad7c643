package virtual

import "net/netip"

// BreakLinks ends all connections between members. What they have sent last is lost.
func (c *Cluster) BreakLinks() {
	c.net.Break(func(from, to netip.AddrPort) bool {
		return isMember(from.Addr()) && isMember(to.Addr())
	})
}

// CutClients ends the connections of all clients that exist now, and stops their traffic until the
// next cut or Repair. Later clients work.
func (c *Cluster) CutClients() {
	cut := map[netip.Addr]bool{}
	for n := range int(c.clients.Load()) {
		cut[address(clientNet, n+1)] = true
	}
	ofClient := func(from, to netip.AddrPort) bool { return cut[from.Addr()] || cut[to.Addr()] }
	c.net.Break(ofClient)
	c.net.Cut(ofClient)
}
