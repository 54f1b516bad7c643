package registry

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/client"
)

// connectWithin limits the wait for a connection to the cluster, as the default TTL limits the wait
// for a lease.
const connectWithin = 15 * time.Second

// reachableAddr replaces the host of a listen address with an IP address of this machine. It
// returns any other address as it is.
func reachableAddr(ctx context.Context, c *client.Client, addr string) (string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr, nil // such as a URL, which only the callers have to understand
	}
	log := c.GetLogger().Sugar()
	if port == "0" {
		log.Warnw("nobody can call port 0: register the Addr of the listener", "address", addr)
	}
	listen, _ := netip.ParseAddr(host) // a name gives the zero value, which is not unspecified
	if host != "" && !listen.IsUnspecified() {
		return addr, nil
	}

	source, err := sourceIP(ctx, c)
	if err != nil {
		return "", fmt.Errorf("registry: find this machine's address for %q: %w", addr, err)
	}
	ip := chooseIP(listen, source, interfaceIPs())
	if ip.IsLoopback() {
		log.Warnw("this machine has no network address: only its own processes can call the instance",
			"address", addr)
	}
	return net.JoinHostPort(ip.String(), port), nil
}

// chooseIP returns the address to announce for a listener. The source of the connection to the
// cluster comes first: the other clients of the cluster are most likely on that network.
func chooseIP(listen, source netip.Addr, interfaces []netip.Addr) netip.Addr {
	usable := func(ip netip.Addr) bool {
		return ip.IsGlobalUnicast() && (ip.Is4() || !listen.Is4()) // it includes private addresses
	}
	if usable(source) {
		return source
	}
	all := slices.DeleteFunc(slices.Clone(interfaces), func(ip netip.Addr) bool {
		return !usable(ip)
	})
	// IPv4 first, because the IPv6 addresses of a machine are often temporary.
	slices.SortStableFunc(all, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	return cmp.Or(append(all, netip.AddrFrom4([4]byte{127, 0, 0, 1}))...)
}

// sourceIP returns the local address of the connection to the cluster. It is the zero value if the
// client does not use TCP.
func sourceIP(ctx context.Context, c *client.Client) (netip.Addr, error) {
	if c.ActiveConnection() == nil {
		return netip.Addr{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectWithin)
	defer cancel()
	var server peer.Peer
	_, err := client.RetryLeaseClient(c).LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{},
		grpc.Peer(&server))
	if server.LocalAddr == nil { // a refusal shows the connection, too
		return netip.Addr{}, client.ContextError(ctx, err)
	}
	local, _ := netip.ParseAddrPort(server.LocalAddr.String()) // a Unix socket has none
	return local.Addr().Unmap(), nil
}

// interfaceIPs returns the addresses of the network interfaces in the system's order, and leaves
// out what it cannot read. Those without a link come last: the link may come after the program.
func interfaceIPs() (ips []netip.Addr) {
	interfaces, _ := net.Interfaces()
	slices.SortStableFunc(interfaces, func(a, b net.Interface) int {
		return cmp.Compare(b.Flags&net.FlagRunning, a.Flags&net.FlagRunning)
	})
	for _, in := range interfaces {
		if in.Flags&net.FlagUp == 0 || in.Flags&net.FlagLoopback != 0 {
			continue
		}
		addrs, _ := in.Addrs()
		for _, a := range addrs {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				ips = append(ips, prefix.Addr().Unmap())
			}
		}
	}
	return ips
}
