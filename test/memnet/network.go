package memnet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// Network connects hosts as TCP does, with a delay, and with cuts. It belongs to one test, and it
// never opens a real socket.
type Network struct {
	mu      sync.Mutex
	delay   func(from, to netip.Addr) time.Duration
	cut     func(from, to netip.AddrPort) bool
	ports   map[netip.AddrPort]*port
	pipes   map[*pipe]struct{}
	changed chan struct{} // closed when the cut changes
	clients uint16        // the last port that a dial has used
}

// NewNetwork returns a network whose packets need the given time. With a delay of 0, a loop that
// retries without a pause would stop virtual time.
func NewNetwork(delay func(from, to netip.Addr) time.Duration) *Network {
	return &Network{delay: delay, ports: map[netip.AddrPort]*port{}, pipes: map[*pipe]struct{}{},
		changed: make(chan struct{})}
}

// Cut stops the packets for which the function returns true, and replaces the previous cut. nil
// repairs the network. Bytes wait for the repair, because TCP sends them again.
func (n *Network) Cut(drops func(from, to netip.AddrPort) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = drops
	close(n.changed)
	n.changed = make(chan struct{})
	for p := range n.pipes {
		p.hold(n.drops(p.from, p.to))
	}
}

func (n *Network) drops(from, to netip.AddrPort) bool { return n.cut != nil && n.cut(from, to) }

// Host is the view of one process on the network.
type Host struct {
	net  *Network
	addr netip.Addr

	// Network.mu guards these.
	sockets map[socket]struct{}
	dead    bool
}

// socket is a port or a connection. Its close needs Network.mu.
type socket interface{ close() }

// Host returns a new process on the machine with this address.
func (n *Network) Host(addr netip.Addr) *Host {
	return &Host{net: n, addr: addr, sockets: map[socket]struct{}{}}
}

// Kill closes the ports and connections of the process, as the kernel does when a process ends.
// The process can open no others.
func (h *Host) Kill() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.dead = true
	for s := range h.sockets {
		s.close()
	}
}

// Sockets returns the number of ports and connections that the process has open.
func (h *Host) Sockets() int {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return len(h.sockets)
}

// backlog bounds the connections that wait for Accept. Further dials are refused.
const backlog = 1024

type port struct {
	host    *Host
	addr    netip.AddrPort
	waiting chan *conn
	closed  chan struct{}
}

// Listen is like net.Listen.
func (h *Host) Listen(network, addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	switch {
	case h.dead || at.Addr() != h.addr:
		return nil, &net.OpError{Op: "listen", Net: network, Err: syscall.EADDRNOTAVAIL}
	case h.net.ports[at] != nil:
		return nil, &net.OpError{Op: "listen", Net: network, Err: syscall.EADDRINUSE}
	}
	p := &port{host: h, addr: at, waiting: make(chan *conn, backlog), closed: make(chan struct{})}
	h.net.ports[at], h.sockets[p] = p, struct{}{}
	return p, nil
}

func (p *port) Addr() net.Addr { return net.TCPAddrFromAddrPort(p.addr) }

func (p *port) Accept() (net.Conn, error) {
	select {
	case c := <-p.waiting:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *port) Close() error {
	p.host.net.mu.Lock()
	defer p.host.net.mu.Unlock()
	p.close()
	return nil
}

func (p *port) close() {
	if _, open := p.host.sockets[p]; !open {
		return
	}
	delete(p.host.sockets, p)
	delete(p.host.net.ports, p.addr)
	close(p.closed)
	for {
		select {
		case c := <-p.waiting:
			c.close()
		default:
			return
		}
	}
}

// Dial is like the DialContext of a net.Dialer. It waits while one of the two directions is cut.
func (h *Host) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	var c net.Conn
	var repaired <-chan struct{}
	handshake := time.After(h.net.delay(h.addr, to.Addr()) + h.net.delay(to.Addr(), h.addr))
	for c == nil && err == nil {
		select {
		case <-handshake:
		case <-repaired:
		case <-ctx.Done():
			err = ctx.Err()
			continue
		}
		c, repaired, err = h.connect(to)
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err,
			Addr: net.TCPAddrFromAddrPort(to)}
	}
	return c, nil
}

// firstClientPort is above all ports that tests listen on.
const firstClientPort = 1 << 15

// connect returns a connection, or an error, or a channel after which to try again.
func (h *Host) connect(to netip.AddrPort) (net.Conn, <-chan struct{}, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	n.clients++
	from := netip.AddrPortFrom(h.addr, firstClientPort|n.clients)
	if !h.dead && (n.drops(from, to) || n.drops(to, from)) {
		return nil, n.changed, nil
	}
	p := n.ports[to]
	if h.dead || p == nil || len(p.waiting) == backlog {
		return nil, nil, syscall.ECONNREFUSED
	}
	out, in := n.newPipe(from, to), n.newPipe(to, from)
	p.waiting <- p.host.newConn(out, in)
	return h.newConn(in, out), nil, nil
}
