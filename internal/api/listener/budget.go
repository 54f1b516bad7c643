package listener

import (
	"container/list"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

const (
	// A request of up to smallRequest bytes takes no part of the budget, so it never waits for the
	// requests of other clients.
	smallRequest = 64 << 10
	// While others wait for its memory, a request must arrive within bodyWithin seconds, plus one
	// second for each bodyRate bytes. Its client may pause for stalledWithin seconds.
	bodyWithin    = 10
	bodyRate      = 64 << 10
	stalledWithin = 5
	sweepEvery    = time.Second
)

// Budget limits the memory of large requests, over all APIs. A request reserves its whole size
// before it may arrive, and waits until that is possible. So each request that has memory can end.
type Budget struct {
	size       int64
	tick       atomic.Int64 // seconds since the budget was made
	unreserved unreserved

	mu        sync.Mutex
	used      int64
	clients   map[string]int64 // the parts of used
	arriving  list.List        // claims that wait, of requests that have yet to arrive
	arrived   list.List        // the same for requests that are in memory; they go first
	overdrawn *claim           // the one claim that may exceed the budget, or nil
	holders   map[holder]struct{}

	quit chan struct{}
	wg   sync.WaitGroup
}

// holder is a connection or a request that may hold memory.
type holder interface {
	// sweep ends requests that are too slow. waiting is the number of all claims that wait.
	sweep(tick int64, waiting int)
}

// claim is the part of the budget that one request has, or waits for. Budget.mu guards it.
type claim struct {
	client  string
	held    int64
	wanted  int64
	arrived bool          // place is in Budget.arrived
	place   *list.Element // nil unless the claim waits
	granted func()        // ends the wait; it must not block
}

// NewBudget makes a budget of size bytes, which must be enough for four requests of the largest
// size. Close ends it.
func NewBudget(size int64) *Budget {
	b := &Budget{
		size:    size,
		clients: map[string]int64{},
		holders: map[holder]struct{}{},
		quit:    make(chan struct{}),
	}
	b.unreserved.limit = min(4*size, mostUnreserved)
	b.wg.Go(b.run)
	return b
}

// Close ends the budget's goroutine.
func (b *Budget) Close() {
	close(b.quit)
	b.wg.Wait()
}

// perConnection is the part of the budget that the arriving requests of one connection may have.
func (b *Budget) perConnection() int64 { return b.size / 4 }

func (b *Budget) run() {
	for {
		select {
		case <-b.quit:
			return
		case <-time.After(clock.UntilNext(sweepEvery)):
			b.sweep()
		}
	}
}

func (b *Budget) sweep() {
	tick := b.tick.Add(1)
	b.mu.Lock()
	all := slices.Collect(maps.Keys(b.holders)) // in any order
	waiting := b.arriving.Len() + b.arrived.Len()
	b.mu.Unlock()
	for _, h := range all { // without the lock: holders take their own lock first
		h.sweep(tick, waiting)
	}
}

func (b *Budget) join(h holder) {
	b.mu.Lock()
	b.holders[h] = struct{}{}
	b.mu.Unlock()
}

func (b *Budget) leave(h holder) {
	b.mu.Lock()
	delete(b.holders, h)
	b.mu.Unlock()
}

// ask adds n bytes to a claim. If it returns false, the claim waits until granted is called.
func (b *Budget) ask(c *claim, n int64, arrived bool, granted func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	c.wanted, c.granted = n, granted
	queue := &b.arriving
	if arrived {
		queue = &b.arrived
	}
	if (queue.Len()+b.arrived.Len() == 0 || b.overdrawn == c) && b.grant(c, arrived) {
		return true
	}
	if c.place, c.arrived = queue.PushBack(c), arrived; arrived {
		b.unreserved.arrived.Add(n)
	}
	return false
}

// grant gives a claim what it wants, if that fits. Requests that have arrived may hold all memory
// and need more, so one of them at a time may exceed the budget.
func (b *Budget) grant(c *claim, arrived bool) bool {
	if b.used+c.wanted > b.size && b.overdrawn != c {
		if !arrived || b.overdrawn != nil {
			return false
		}
		b.overdrawn = c
	}
	b.used += c.wanted
	b.clients[c.client] += c.wanted
	c.held += c.wanted
	return true
}

// release ends the wait of a claim, and passes its memory on. The claim may be used again.
func (b *Budget) release(c *claim) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dequeue(c)
	b.used -= c.held
	if b.clients[c.client] -= c.held; b.clients[c.client] == 0 {
		delete(b.clients, c.client)
	}
	if c.held = 0; b.overdrawn == c {
		b.overdrawn = nil
	}
	for next := b.next(); next != nil && b.grant(next, b.arrived.Len() > 0); next = b.next() {
		b.dequeue(next)
		next.granted()
	}
}

func (b *Budget) dequeue(c *claim) {
	switch {
	case c.place == nil:
	case c.arrived:
		b.arrived.Remove(c.place)
		b.unreserved.arrived.Add(-c.wanted)
	default:
		b.arriving.Remove(c.place)
	}
	c.place = nil
}

// next returns the claim whose turn it is, or nil. Of the requests that have yet to arrive, it is
// the oldest one of the client with the least memory.
func (b *Budget) next() (next *claim) {
	if e := b.arrived.Front(); e != nil {
		return e.Value.(*claim)
	}
	for e := b.arriving.Front(); e != nil; e = e.Next() {
		c := e.Value.(*claim)
		if next == nil || c.client != next.client && b.clients[c.client] < b.clients[next.client] {
			next = c
		}
	}
	return next
}

// await is ask with a wait. After an error, the claim is released.
func (b *Budget) await(ctx context.Context, c *claim, n int64, arrived bool) error {
	granted := make(chan struct{})
	if b.ask(c, n, arrived, func() { close(granted) }) {
		return nil
	}
	select {
	case <-granted:
		return nil
	case <-ctx.Done():
		b.release(c)
		return context.Cause(ctx)
	}
}

// tooSlow reports whether a request must give its memory to those who wait. Its client has sent n
// bytes within age seconds, and nothing in the last silent seconds.
func tooSlow(n, age, silent int64) bool {
	return age > bodyWithin+n/bodyRate || silent > stalledWithin
}

// Take waits for n bytes for a request that has arrived, until the context ends. It returns the
// function that releases them.
func (b *Budget) Take(ctx context.Context, n int64) (release func(), err error) {
	if n <= smallRequest {
		return func() {}, nil
	}
	c := new(claim)
	if err := b.await(ctx, c, n, true); err != nil {
		return nil, err
	}
	return func() { b.release(c) }, nil
}
