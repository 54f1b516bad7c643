// Package tcpproxy forwards TCP connections to the members of a cluster. It distributes the
// connections over the members, and leaves out those that cannot be reached or do not serve yet. It
// stores nothing, and checks no permission.
//
// It looks only at the first byte of a client, which tells TLS from plain text. TLS, users and
// limits are between the client and the member.
package tcpproxy

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/listener"
)

const (
	// dialWithin limits the time to connect to an endpoint.
	dialWithin = 5 * time.Second
	// firstByteWithin is how long the proxy waits for a silent client. Then the member decides.
	firstByteWithin = 10 * time.Second
	// handshakeRecord is the first byte of a TLS connection.
	handshakeRecord = 0x16
)

// Endpoint is the address of a member. Connections go to the endpoints with the lowest priority,
// in turn, or as often as their weights say if there are any.
type Endpoint struct {
	Addr     string
	Priority uint16
	Weight   uint16
}

// Config has the endpoints and the limits of a proxy.
type Config struct {
	Endpoints []Endpoint
	// RetryDelay is the time between two attempts to reach an endpoint that has failed.
	RetryDelay time.Duration
	// MaxConnections is how many clients may be connected. Others wait until one has left.
	MaxConnections int
	Logger         *slog.Logger
}

// Proxy forwards the connections that Serve accepts. Close ends it.
type Proxy struct {
	cfg    Config
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup // retryFailed and the probes

	mu     sync.Mutex
	turn   int
	failed map[Endpoint]bool
	probes map[Endpoint]*probe // those that run
	// witnesses counts the open connections that began when their member was known to serve.
	witnesses map[Endpoint]int
}

// New returns a proxy. It tries failed endpoints again in the background.
func New(cfg Config) *Proxy {
	p := &Proxy{cfg: cfg, failed: map[Endpoint]bool{}, probes: map[Endpoint]*probe{},
		witnesses: map[Endpoint]int{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.wg.Go(p.retryFailed)
	return p
}

// Close ends all connections, and Serve.
func (p *Proxy) Close() {
	p.mu.Lock() // no probe begins after this
	p.cancel()
	p.mu.Unlock()
	p.wg.Wait()
}

// Serve accepts connections until the proxy is closed. It closes the listener.
func (p *Proxy) Serve(l net.Listener) error {
	var conns sync.WaitGroup
	defer conns.Wait()
	defer l.Close()
	defer context.AfterFunc(p.ctx, func() { _ = l.Close() })()
	places := make(chan struct{}, p.cfg.MaxConnections)
	for {
		select {
		case places <- struct{}{}:
		case <-p.ctx.Done():
			return nil
		}
		c, err := l.Accept()
		switch {
		case p.ctx.Err() != nil:
			if err == nil {
				_ = c.Close()
			}
			return nil
		case err != nil && listener.MayAcceptAgain(err):
			<-places
			continue
		case err != nil:
			return err
		}
		conns.Go(func() {
			defer func() { <-places }()
			p.forward(c)
		})
	}
}

// forward connects a client to a member, until one of them ends the connection.
func (p *Proxy) forward(client net.Conn) {
	defer client.Close()
	defer context.AfterFunc(p.ctx, func() { _ = client.Close() })()
	first, err := p.firstByte(client)
	if err != nil {
		return // such as the TCP check of a load balancer
	}
	member := p.choose(len(first) > 0 && first[0] == handshakeRecord)
	if member == nil {
		if p.ctx.Err() == nil {
			p.cfg.Logger.Warn("closing a client connection: no endpoint can be reached")
		}
		return
	}
	defer member.Close()
	defer context.AfterFunc(p.ctx, func() { _ = member.Close() })()

	var back sync.WaitGroup
	back.Go(func() {
		defer member.ended()
		pass(client, member.Conn)
	})
	_, _ = member.Write(first) // if it fails, so do the copies
	pass(member.Conn, client)
	back.Wait()
}

// firstByte returns nothing if the client is silent, or if the proxy need not know its protocol.
func (p *Proxy) firstByte(client net.Conn) ([]byte, error) {
	if !p.hasChoice() {
		return nil, nil
	}
	err := client.SetReadDeadline(time.Now().Add(firstByteWithin))
	if err != nil {
		return nil, err
	}
	first := make([]byte, 1)
	n, err := client.Read(first)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, err
	}
	return first[:n], client.SetReadDeadline(time.Time{})
}

// pass copies data until the sender ends, and tells the receiver. The receiver may still answer. If
// the copy fails, both connections are of no use any more.
func pass(to, from net.Conn) {
	_, err := io.Copy(to, from)
	if half, ok := to.(interface{ CloseWrite() error }); ok && err == nil {
		err = half.CloseWrite()
	}
	if err != nil {
		_ = to.Close()
		_ = from.Close()
	}
}

// note records whether an endpoint can be reached, and logs changes.
func (p *Proxy) note(e Endpoint, err error) {
	p.mu.Lock()
	was := p.failed[e]
	if err != nil {
		p.failed[e] = true
	} else {
		delete(p.failed, e)
	}
	p.mu.Unlock()
	switch {
	case err != nil && !was:
		p.cfg.Logger.Warn("deactivated endpoint", "address", e.Addr, "interval",
			p.cfg.RetryDelay.String(), "error", err.Error())
	case err == nil && was:
		p.cfg.Logger.Info("activated endpoint", "address", e.Addr)
	}
}

// next chooses an endpoint that was not tried yet for this connection. If all of them have failed
// before, it chooses one of those: it may be back.
func (p *Proxy) next(tried map[Endpoint]bool) (Endpoint, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, failed := range []bool{false, true} {
		var best []Endpoint
		weights := 0
		for _, e := range p.cfg.Endpoints {
			if tried[e] || p.failed[e] != failed || len(best) > 0 && e.Priority > best[0].Priority {
				continue
			}
			if len(best) > 0 && e.Priority < best[0].Priority {
				best, weights = nil, 0
			}
			best = append(best, e)
			weights += int(e.Weight)
		}
		switch {
		case weights > 0:
			return weighted(best, rand.IntN(weights)), true
		case len(best) > 0:
			if len(tried) == 0 { // each client takes one turn, however many endpoints it tries
				p.turn++
			}
			return best[p.turn%len(best)], true
		}
	}
	return Endpoint{}, false
}

// weighted returns the endpoint at a position below the sum of all weights.
func weighted(list []Endpoint, at int) Endpoint {
	for _, e := range list {
		if at -= int(e.Weight); at < 0 {
			return e
		}
	}
	panic("tcpproxy: the position is not below the sum of the weights")
}

// retryFailed connects to the failed endpoints from time to time, so that clients need not wait for
// those that are still down.
func (p *Proxy) retryFailed() {
	t := time.NewTicker(p.cfg.RetryDelay)
	defer t.Stop()
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-t.C:
		}
		var all sync.WaitGroup
		for _, e := range p.cfg.Endpoints {
			p.mu.Lock()
			failed := p.failed[e]
			p.mu.Unlock()
			if failed {
				all.Go(func() { p.retry(e) })
			}
		}
		all.Wait()
	}
}

func (p *Proxy) retry(e Endpoint) {
	c, err := dialMember(p.ctx, e.Addr)
	if err == nil {
		_ = c.Close()
	}
	if p.ctx.Err() == nil {
		p.note(e, err)
	}
}
