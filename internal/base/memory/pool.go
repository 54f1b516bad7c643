package memory

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Pool counts the bytes that many calls hold together. It allocates nothing. A call that can wait
// uses a Grant. The others use TryAdd and Add.
type Pool struct {
	Name  string // in metrics
	Size  int64
	Spare int64 // on top of Size, for the class Short
	Pace  Pace  // see Grant.OnStall

	aborts atomic.Int64

	mu           sync.Mutex
	used         int64 // of Size
	usedSpare    int64
	clients      map[string]int64   // the bytes of their grants
	queues       [classes]list.List // of grants that wait. A Short one is also among the Ordinary
	arrivedBytes int64              // what the queue Arrived waits for
	overdrawn    *Grant             // the one grant that may exceed Size, or nil
	watched      map[*Grant]struct{}
	checking     bool // a timer will call checkStalls
}

// Class decides when a grant gets its turn.
type Class uint8

const (
	// Ordinary grants wait in order, but the client with the least memory goes first.
	Ordinary Class = iota
	// Short is Ordinary for an empty grant that may use Pool.Spare instead.
	Short
	// Arrived is for a request that is in memory already. It goes before all others. Such requests
	// may hold the whole pool and need more, so one of them at a time may exceed it.
	Arrived
	classes
)

// Stats is the state of a pool.
type Stats struct {
	Bytes   int64
	Waiters int
	Aborts  int64 // calls that were refused or ended for lack of this memory, so far
}

// Stats returns the present state.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Stats{p.used + p.usedSpare, p.waiters(), p.aborts.Load()}
}

func (p *Pool) waiters() int { return p.queues[Ordinary].Len() + p.queues[Arrived].Len() }

// CountAbort counts a call that its owner has ended for lack of this memory.
func (p *Pool) CountAbort() { p.aborts.Add(1) }

// TryAdd counts n more bytes, unless the pool would then hold more than limit. That is an abort.
func (p *Pool) TryAdd(n, limit int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.used+n > limit {
		p.CountAbort()
		return false
	}
	p.used += n
	return true
}

// Add counts n more bytes, also beyond Size. A negative n releases bytes of Add or TryAdd.
func (p *Pool) Add(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used += n
	p.serveWaiters()
}

// Take waits for n bytes of the class Arrived. release may be called several times.
func (p *Pool) Take(ctx context.Context, n int64) (release func(), err error) {
	g := p.NewGrant("", nil)
	return g.Release, g.Acquire(ctx, n, Arrived)
}

// Grant is the part of a pool that one request or response holds. It has one wait at a time. Its
// owner must call Release, and may then use it again.
type Grant struct {
	pool   *Pool
	client string
	meter  *Meter
	own    Meter

	// pool.mu guards the fields below.
	held    int64
	inSpare bool
	wanted  int64
	places  [classes]*list.Element // in pool.queues
	granted func()
	stall
}

// NewGrant returns an empty grant. link has the progress of all grants that share a connection,
// and may be nil.
func (p *Pool) NewGrant(client string, link *Meter) *Grant {
	g := &Grant{pool: p, client: client, meter: link}
	if link == nil {
		g.meter = &g.own
	}
	return g
}

// Ask adds n bytes if that needs no wait. Otherwise it returns false, and calls granted when it
// has added them. granted must not block or use the pool. With nil, the grant does not wait.
// Only the class Arrived may ask for more than Pool.Size.
func (g *Grant) Ask(n int64, class Class, granted func()) bool {
	p := g.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if g.places != [classes]*list.Element{} {
		panic("memory: the grant waits already")
	}
	g.wanted, g.granted = n, granted
	first := p.waiters() == 0 || class == Arrived && p.queues[Arrived].Len() == 0
	short := class == Short && n <= p.Spare
	if (first || p.overdrawn == g) && g.take(class == Arrived) ||
		short && p.queues[Short].Len() == 0 && g.takeSpare() {
		return true
	}
	if granted == nil {
		return false
	}
	if class == Arrived {
		p.arrivedBytes += n
	} else {
		class = Ordinary
	}
	g.places[class] = p.queues[class].PushBack(g)
	if short {
		g.places[Short] = p.queues[Short].PushBack(g)
	}
	return false
}

// Acquire is Ask with a wait. If ctx ends first, it releases the whole grant and returns the cause.
func (g *Grant) Acquire(ctx context.Context, n int64, class Class) error {
	granted, began := make(chan struct{}), time.Now()
	if g.Ask(n, class, func() { g.excuse(began); close(granted) }) {
		return nil
	}
	select {
	case <-granted:
		return nil
	case <-ctx.Done():
		g.Release()
		return context.Cause(ctx)
	}
}

func (g *Grant) take(mayOverdraw bool) bool {
	p := g.pool
	if p.used+g.wanted > p.Size && p.overdrawn != g {
		if !mayOverdraw || p.overdrawn != nil {
			return false
		}
		p.overdrawn = g
	}
	g.add(g.wanted)
	return true
}

func (g *Grant) takeSpare() bool {
	g.inSpare = g.pool.usedSpare+g.wanted <= g.pool.Spare
	if g.inSpare {
		g.add(g.wanted)
	}
	return g.inSpare
}

func (g *Grant) add(n int64) {
	p := g.pool
	g.held += n
	if g.inSpare {
		p.usedSpare += n
	} else {
		p.used += n
	}
	if p.clients == nil {
		p.clients = map[string]int64{}
	}
	p.clients[g.client] += n
	if p.clients[g.client] == 0 {
		delete(p.clients, g.client)
	}
}

// Held returns the bytes of the grant.
func (g *Grant) Held() int64 {
	g.pool.mu.Lock()
	defer g.pool.mu.Unlock()
	return g.held
}

// ShrinkTo releases all but n bytes.
func (g *Grant) ShrinkTo(n int64) {
	g.pool.mu.Lock()
	defer g.pool.mu.Unlock()
	g.add(min(max(n, 0)-g.held, 0))
	g.pool.serveWaiters()
}

// Release releases all bytes, and ends the wait and OnStall. A second call has no effect.
func (g *Grant) Release() {
	p := g.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	g.dequeue()
	g.add(-g.held)
	g.inSpare = false
	delete(p.watched, g)
	if p.overdrawn == g {
		p.overdrawn = nil
	}
	p.serveWaiters()
}

func (g *Grant) dequeue() {
	if g.places[Arrived] != nil {
		g.pool.arrivedBytes -= g.wanted
	}
	for class, place := range g.places {
		if place != nil {
			g.pool.queues[class].Remove(place)
		}
	}
	clear(g.places[:])
}

func (p *Pool) serveWaiters() {
	for g := p.next(); g != nil; g = p.next() {
		if !g.take(g.places[Arrived] != nil) {
			g = p.first(Short)
			if g == nil || !g.takeSpare() {
				return
			}
		}
		g.dequeue()
		g.granted()
	}
}

func (p *Pool) first(class Class) *Grant {
	if e := p.queues[class].Front(); e != nil {
		return e.Value.(*Grant)
	}
	return nil
}

// next returns the grant whose turn it is, or nil.
func (p *Pool) next() *Grant {
	if g := p.first(Arrived); g != nil {
		return g
	}
	next := p.first(Ordinary)
	for e := p.queues[Ordinary].Front(); e != nil && next.client != ""; e = e.Next() {
		g := e.Value.(*Grant)
		if g.client != next.client && p.clients[g.client] < p.clients[next.client] {
			next = g
		}
	}
	return next
}
