package virtual

import (
	"context"
	"net"
	"net/netip"

	"google.golang.org/grpc"
)

// DialerWithCut is Dialer for a machine that can lose its network. cut ends the connections of the
// machine, and stops its traffic until the next cut or Repair.
func (c *Cluster) DialerWithCut() (_ grpc.DialOption, cut func()) {
	addr := address(clientNet, int(c.clients.Add(1)))
	host := c.net.Host(addr)
	dial := func(ctx context.Context, to string) (net.Conn, error) {
		return host.Dial(ctx, "tcp", to)
	}
	own := func(from, to netip.AddrPort) bool { return from.Addr() == addr || to.Addr() == addr }
	return grpc.WithContextDialer(dial), func() {
		c.net.Break(own)
		c.net.Cut(own)
	}
}
