package listener

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/address"
)

const (
	// When all places are taken, connections without a request may be closed after idleWithin.
	// HTTP/2 connections stay longer: their clients keep them for the next request, and do not
	// expect them to end.
	idleWithin      = time.Second
	idleHTTP2Within = 10 * time.Second
	// waitingPlaces is the number of connections that may wait for a place. They are open files,
	// too, so they reduce the number of places.
	waitingPlaces = 16
	lookEvery     = 100 * time.Millisecond
	sayEvery      = 10 * time.Second
)

var errNoPlace = errors.New("the server has reached its limit of connections (ulimit -n)")

// Places limits the number of connections. While there are free places, every client gets as many
// as it wants. When all are taken, connections without a request are closed for new ones, and the
// client with the most connections loses one to a client with fewer.
type Places struct {
	log *slog.Logger

	mu      sync.Mutex
	most    int
	conns   map[*Conn]struct{}
	shares  map[string]int // number of connections of each client
	waiting []*waiter
	told    time.Time
}

// waiter is a connection that waits for a place.
type waiter struct {
	conn  *Conn
	in    chan bool // receives true when the connection has got a place
	share string
}

// NewPlaces makes places for the given number of connections.
func NewPlaces(most int, log *slog.Logger) *Places {
	if most > 8*waitingPlaces {
		most -= waitingPlaces
	}
	return &Places{log: log, most: most, conns: map[*Conn]struct{}{}, shares: map[string]int{}}
}

// shareOf returns the name of the client that a connection counts for: an IPv4 address, or the
// /64 of an IPv6 address.
func shareOf(a net.Addr) string {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return a.Network()
	}
	return address.NetworkOf(tcp.AddrPort().Addr())
}

// Taken returns the number of connections that have a place.
func (p *Places) Taken() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.conns)
}

// Enter waits for a place for a connection. The connection has the place until it ends. If Enter
// returns false, there is no place, and the caller has to close the connection.
func (p *Places) Enter(c *Conn) bool {
	p.mu.Lock()
	if len(p.conns) < p.most {
		p.take(c)
		p.mu.Unlock()
		p.leaveAtEnd(c)
		return true
	}
	w := &waiter{conn: c, share: c.share, in: make(chan bool, 1)}
	p.waiting = append(p.waiting, w)
	out := p.refuseOne()
	p.mu.Unlock()
	if out != nil {
		out.in <- false
	}
	// each check looks at all connections
	t := time.NewTicker(lookEvery * time.Duration(1+p.most/50_000))
	defer t.Stop()
	gone := make(chan struct{})
	defer c.addr.OnEnd(func() { close(gone) })()
	for {
		if victim := p.victim(w); victim != nil {
			go victim.evict(errNoPlace.Error())
		}
		select {
		case in := <-w.in:
			if in {
				p.leaveAtEnd(c)
			}
			return in
		case <-gone:
			if p.giveUp(w) {
				return false
			}
			// the connection got the place at the same moment, and leaves it at once
			p.leaveAtEnd(c)
			return false
		case <-t.C:
		}
	}
}

func (p *Places) take(c *Conn) {
	p.conns[c] = struct{}{}
	p.shares[c.share]++
}

func (p *Places) leaveAtEnd(c *Conn) { c.addr.OnEnd(func() { p.leave(c) }) }

// claims returns, for each waiting client, the number of its connections and waiting connections.
func (p *Places) claims() map[string]int {
	n := map[string]int{}
	for _, w := range p.waiting {
		if n[w.share] == 0 {
			n[w.share] = p.shares[w.share]
		}
		n[w.share]++
	}
	return n
}

// leave gives the place of a connection to the waiting client that has the fewest.
func (p *Places) leave(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, c)
	if p.shares[c.share]--; p.shares[c.share] <= 0 {
		delete(p.shares, c.share)
	}
	if len(p.waiting) == 0 || len(p.conns) >= p.most {
		return
	}
	next, claims := 0, p.claims()
	for i, w := range p.waiting {
		if claims[w.share] < claims[p.waiting[next].share] {
			next = i
		}
	}
	w := p.waiting[next]
	p.waiting = append(p.waiting[:next], p.waiting[next+1:]...)
	p.take(w.conn)
	w.in <- true
}

// giveUp removes a waiting connection. It reports false if the connection has got a place in the
// meantime.
func (p *Places) giveUp(w *waiter) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, o := range p.waiting {
		if o == w {
			p.waiting = append(p.waiting[:i], p.waiting[i+1:]...)
			return true
		}
	}
	return !<-w.in
}

// refuseOne removes a waiting connection if too many wait: one of the client that has the most.
func (p *Places) refuseOne() *waiter {
	if len(p.waiting) <= waitingPlaces {
		return nil
	}
	// if several clients have the most, the connection that came last
	most, claims := len(p.waiting)-1, p.claims()
	for i, w := range p.waiting {
		if claims[w.share] > claims[p.waiting[most].share] {
			most = i
		}
	}
	w := p.waiting[most]
	p.waiting = append(p.waiting[:most], p.waiting[most+1:]...)
	return w
}

// victim returns the connection to close for a waiting one, or nil. It is the connection that has
// been without a request for longest. If one client has at least two connections more than the
// waiting client, it may be any connection of that client.
func (p *Places) victim(w *waiter) *Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.conns) < p.most {
		return nil
	}
	most := 0
	for _, n := range p.shares {
		most = max(most, n)
	}
	unfair := most >= p.shares[w.share]+2
	var idle, greedy *Conn
	at := now()
	for c := range p.conns {
		since := c.active.Load()
		within := idleWithin
		if c.http2.Load() {
			within = idleHTTP2Within
		}
		if c.busy.Load() == 0 && !c.leaving && at-since > int64(within) &&
			(idle == nil || since < idle.active.Load()) {
			idle = c
		}
		if unfair && !c.leaving && p.shares[c.share] == most &&
			(greedy == nil || since < greedy.active.Load()) {
			greedy = c
		}
	}
	if unfair && (idle == nil || p.shares[idle.share] < most) {
		idle = greedy
	}
	if idle == nil {
		return nil
	}
	idle.leaving = true
	if time.Since(p.told) > sayEvery {
		p.told = time.Now()
		p.log.Warn("connection limit reached: closing idle connections for new ones; "+"raise the limit of open files (ulimit -n) if clients need more", "connections", p.most, "closed",
			idle.addr.String(), "clients", len(p.shares))
	}
	return idle
}
