package tcpproxy

import (
	"context"
	"net"
	"sync"
)

// link is the connection to a member for one client.
type link struct {
	net.Conn
	// ended tells that the member has closed the connection, or that the proxy has.
	ended func()
}

func dialMember(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialWithin}
	return d.DialContext(ctx, "tcp", addr)
}

// choose connects to the next endpoint that serves. If none does, it takes the best other one: the
// client can wait there, or ask for the reason. It returns nil if no endpoint can be reached.
func (p *Proxy) choose(secure bool) *link {
	var passed []Endpoint
	probes := map[Endpoint]*probe{}
	tried := map[Endpoint]bool{}
	for e, ok := p.next(tried); ok; e, ok = p.next(tried) {
		tried[e] = true
		asked := p.probeIfUnknown(e, secure)
		if asked != nil {
			<-asked.decided
			if asked.readiness() != serves {
				passed, probes[e] = append(passed, e), asked
				continue
			}
		}
		if l := p.connect(e, true); l != nil {
			return l
		}
	}

	// A member that is only slow may have answered meanwhile.
	for _, wanted := range []readiness{serves, starting, noGRPC} {
		for _, e := range passed {
			if probes[e].readiness() > wanted {
				continue
			}
			if l := p.connect(e, wanted == serves); l != nil {
				return l
			}
		}
	}
	return nil
}

// probeIfUnknown returns the running probe of an endpoint, or nil if the proxy need not ask.
func (p *Proxy) probeIfUnknown(e Endpoint, secure bool) *probe {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !p.hasChoice():
		return nil // the response would change nothing
	case p.witnesses[e] > 0:
		return nil // the process that has answered still runs, and a start happens only once
	case p.ctx.Err() != nil:
		return nil // Close may wait for the probes already
	case p.probes[e] == nil:
		asked := &probe{decided: make(chan struct{}), ended: make(chan struct{})}
		p.probes[e] = asked
		p.wg.Go(func() { p.runProbe(asked, e, secure) })
	}
	return p.probes[e]
}

func (p *Proxy) hasChoice() bool { return len(p.cfg.Endpoints) > 1 }

func (p *Proxy) runProbe(asked *probe, e Endpoint, secure bool) {
	decide := sync.OnceFunc(func() { close(asked.decided) })
	defer decide()
	defer close(asked.ended)

	var err error
	asked.result, err = askMember(p.ctx, e.Addr, secure, func() {
		p.cfg.Logger.Info("endpoint does not serve yet, so clients go to the others",
			"address", e.Addr)
		decide()
	})
	if p.ctx.Err() == nil {
		p.note(e, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.probes, e)
}

// connect returns nil if the endpoint cannot be reached. A connection to a member that is known to
// serve is a witness of that, for as long as it is open.
func (p *Proxy) connect(e Endpoint, isWitness bool) *link {
	member, err := dialMember(p.ctx, e.Addr)
	if p.ctx.Err() == nil {
		p.note(e, err)
	}
	if err != nil {
		return nil
	}
	if !isWitness {
		return &link{member, func() {}}
	}

	count := func(more int) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.witnesses[e] += more
	}
	count(1)
	return &link{member, func() { count(-1) }}
}
