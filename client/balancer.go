package client

import (
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// gRPC's own choice of a connection knows only whether it is open. This one distributes the calls
// over all endpoints whose servers work (health.go), in turn.

const balancerName = "cairn_client"

func init() { balancer.Register(balancing{}) }

// serversKey is the attribute of a resolver's state that has the *servers of the client.
type serversKey struct{}

type balancing struct{}

func (balancing) Name() string { return balancerName }

func (balancing) Build(cc balancer.ClientConn, _ balancer.BuildOptions) balancer.Balancer {
	return &conns{cc: cc, all: map[place]*conn{}}
}

// place is what a connection depends on.
type place struct {
	addr       string
	serverName string
	early      bool // see early.go
}

// conns has one connection for each endpoint. gRPC calls its methods one at a time.
type conns struct {
	cc      balancer.ClientConn
	servers *servers
	all     map[place]*conn
	order   []*conn // as the endpoints are configured
	// fallback has an early connection for each of several endpoints, while none of order is ready.
	fallback []*conn
}

// conn is the connection to one endpoint. gRPC opens it again when it breaks.
type conn struct {
	balancer.SubConn
	address resolver.Address
	server  *server
	delay   *time.Timer // begins the first attempt of a fallback
	ready   bool
	closed  bool
	err     error // why it cannot be opened, nil before the first attempt has failed
}

func (b *conns) UpdateClientConnState(s balancer.ClientConnState) error {
	b.servers, _ = s.ResolverState.Attributes.Value(serversKey{}).(*servers)
	if b.servers == nil {
		return balancer.ErrBadResolverState
	}
	b.closeFallback()
	old := b.all
	b.all, b.order = map[place]*conn{}, nil
	for _, ep := range s.ResolverState.Endpoints {
		for _, addr := range ep.Addresses {
			to := place{addr.Addr, addr.ServerName, isEarlyAddress(addr)}
			if b.all[to] != nil {
				continue
			}
			c := old[to]
			if c == nil {
				var err error
				if c, err = b.open(addr); err != nil {
					return err
				}
				c.Connect()
			}
			delete(old, to)
			b.all[to] = c
			b.order = append(b.order, c)
		}
	}
	for _, c := range old {
		c.close()
	}
	b.update()
	return nil
}

func (b *conns) open(addr resolver.Address) (*conn, error) {
	c := &conn{address: addr, server: b.servers.get(addr.Addr)}
	var err error
	//lint:ignore SA1019 only more than one address is deprecated
	c.SubConn, err = b.cc.NewSubConn([]resolver.Address{addr}, balancer.NewSubConnOptions{
		StateListener: func(s balancer.SubConnState) { b.changed(c, s) },
	})
	return c, err
}

// close lets the calls of the connection finish.
func (c *conn) close() {
	c.closed = true
	if c.delay != nil {
		c.delay.Stop()
	}
	c.Shutdown()
}

func (b *conns) changed(c *conn, s balancer.SubConnState) {
	if c.closed {
		return
	}
	c.ready = s.ConnectivityState == connectivity.Ready
	switch s.ConnectivityState {
	case connectivity.Idle:
		c.Connect()
	case connectivity.TransientFailure:
		c.err = s.ConnectionError
		b.servers.unreachable(c.server, c.err)
	case connectivity.Ready:
		c.err = nil
		b.servers.connected(c.server)
	}
	b.update()
}

// openFallback prepares the early connections. They give the ordinary ones a head start, because a
// member that starts may be nearer than those that serve.
func (b *conns) openFallback() {
	if b.fallback != nil {
		return
	}
	for _, ordinary := range b.order {
		if isEarlyAddress(ordinary.address) {
			return // it is the only endpoint
		}
		c, err := b.open(earlyAddress(ordinary.address))
		if err != nil {
			return // the channel is closing
		}
		c.delay = time.AfterFunc(earlyAfter, c.Connect)
		b.fallback = append(b.fallback, c)
	}
}

func (b *conns) closeFallback() {
	for _, c := range b.fallback {
		c.close()
	}
	b.fallback = nil
}

// update tells gRPC which connections there are now. Calls that wait look again.
func (b *conns) update() {
	if slices.ContainsFunc(b.order, func(c *conn) bool { return c.ready }) {
		b.closeFallback()
	} else {
		b.openFallback()
	}

	p := &picker{servers: b.servers}
	var errs []error
	for _, c := range b.order {
		if c.ready {
			p.ready = append(p.ready, c)
		} else if c.err != nil {
			errs = append(errs, c.err)
		}
	}
	for _, c := range b.fallback {
		if c.ready {
			p.ready = append(p.ready, c)
		}
	}
	state := connectivity.Connecting
	switch {
	case len(p.ready) > 0:
		state = connectivity.Ready
	case len(errs) == len(b.order):
		state, p.err = connectivity.TransientFailure, errs[len(errs)-1]
	}
	b.cc.UpdateState(balancer.State{ConnectivityState: state, Picker: p})
}

func (b *conns) ResolverError(error)                                        {}
func (b *conns) UpdateSubConnState(balancer.SubConn, balancer.SubConnState) {}
func (b *conns) ExitIdle()                                                  {}

func (b *conns) Close() {
	b.closeFallback()
	for _, c := range b.all {
		c.close()
	}
}

// picker chooses the connection of each call.
type picker struct {
	servers *servers
	ready   []*conn
	err     error
	next    atomic.Uint32
}

func (p *picker) Pick(info balancer.PickInfo) (balancer.PickResult, error) {
	if to, ok := info.Ctx.Value(onlyTo{}).(*server); ok {
		for _, c := range p.ready {
			if c.server == to {
				return balancer.PickResult{SubConn: c.SubConn}, nil
			}
		}
		return balancer.PickResult{}, status.Error(codes.Unavailable, "not connected")
	}
	if len(p.ready) == 0 {
		if p.err != nil {
			return balancer.PickResult{}, p.err
		}
		return balancer.PickResult{}, balancer.ErrNoSubConnAvailable
	}
	chosen := p.choose()
	return balancer.PickResult{SubConn: chosen.SubConn,
		Done: p.servers.begin(chosen.server, methods.Of(info.FullMethodName).Shape.Streams())}, nil
}

// choose returns the connection for the next call. There must be one that is ready.
func (p *picker) choose() *conn {
	first := int(p.next.Add(1) % uint32(len(p.ready)))
	for i := range p.ready {
		if c := p.ready[(first+i)%len(p.ready)]; !c.server.out.Load() {
			return c
		}
	}
	return p.ready[first]
}
