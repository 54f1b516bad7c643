// Package fair connects the APIs with package turns. It says who sends a call and what the call
// costs, lets reads wait for a processor, and shows who waits. Writes wait in the replica.
package fair

import (
	"context"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Sender returns who takes turns for a call from an address. user is "" without authentication.
func Sender(user, from string) turns.Who {
	if user == "" {
		user = address.Host(from)
	}
	return turns.Who{Client: user, Connection: from}
}

const (
	// Seat is the cost from which on a read counts as keeping one processor busy.
	Seat = 64 << 10
	// maxReads is the number of reads from which on the longest queues are refused.
	maxReads = 100_000
)

// Processors lets reads take turns. Without it, each long read is a goroutine that wants to run,
// and every step of every other call waits behind all of them.
type Processors struct {
	timeout time.Duration
	start   time.Time

	mu       sync.Mutex
	queue    turns.Queue
	lastTurn time.Time // when a waiting read has last got its turn
}

// NewProcessors returns a queue in which a read fails only if no waiting read gets its turn for
// timeout, as when a disk hangs. A queue that is only long fails no read, because etcd serves them
// all. processors comes from memory.Limit.Processors. The queue leaves one of them to all other
// work: cmd/cairn adds that one to Go's scheduler.
func NewProcessors(processors int, timeout time.Duration) *Processors {
	seats := int64(max(processors-1, 1))
	return &Processors{timeout: timeout, start: time.Now(),
		queue: turns.Queue{Window: seats * Seat, Seat: Seat, Limit: maxReads}}
}

// Run calls read when it is the turn of who, unless it returns an error. read must not wait for a
// client, for memory or for another turn. Work without a cost has nothing to wait for.
func (p *Processors) Run(ctx context.Context, who turns.Who, cost int64, read func()) error {
	if cost > 0 {
		c, err := p.Enter(ctx, who, cost)
		if err != nil {
			return err
		}
		defer p.Leave(c)
	}
	read()
	return nil
}

// Enter is the first half of Run. Leave must follow, unless there is an error.
func (p *Processors) Enter(ctx context.Context, who turns.Who, cost int64) (*turns.Call, error) {
	c := &turns.Call{Who: who, Cost: cost, Size: 1}
	p.mu.Lock()
	switch p.queue.Add(c) {
	case turns.Start:
		p.mu.Unlock()
		return c, nil
	case turns.Full:
		p.mu.Unlock()
		return nil, wire.OverloadReadQueue
	}
	started := make(chan struct{})
	c.Owner, c.Since = started, time.Since(p.start)
	p.mu.Unlock()
	timer := time.NewTimer(p.timeout)
	defer timer.Stop()
	for {
		select {
		case <-started:
			return c, nil
		case <-ctx.Done():
			p.Leave(c)
			return nil, ctx.Err()
		case <-timer.C:
		}
		p.mu.Lock()
		remaining := time.Until(p.lastTurn.Add(p.timeout))
		p.mu.Unlock()
		if remaining <= 0 {
			p.Leave(c)
			return nil, wire.ErrTimeout
		}
		timer.Reset(remaining)
	}
}

// Leave ends a turn. A second call has no effect.
func (p *Processors) Leave(c *turns.Call) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue.Done(c)
	for next := p.queue.Next(); next != nil; next = p.queue.Next() {
		p.lastTurn = time.Now()
		close(next.Owner.(chan struct{}))
	}
}

// Stats returns who waits.
func (p *Processors) Stats() turns.Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue.Stats(time.Since(p.start))
}
