package client

import (
	"context"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

const (
	askFirst        = time.Millisecond      // an event that comes by then saves the question
	askWhileWaiting = 50 * time.Millisecond // longest pause between questions for the revision
	askWhenIdle     = 5 * time.Second
	progressTimeout = time.Second // wait for the answer to a progress request
)

// Cache is a copy of a Table in memory that follows its changes. Table.Cache makes one.
type Cache[T any] struct {
	t      Table[T]
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	ended  sync.WaitGroup

	state     atomic.Pointer[sorted[T]]
	confirmed atomic.Int64 // when a server last said that the copy is complete

	mu      sync.Mutex
	changed chan struct{} // closed and replaced when the revision grows
	asked   time.Time     // of the last progress request of Wait
}

// Cache copies the table into memory and keeps the copy up to date until Close. It returns when the
// copy is complete; ctx limits the time until then. Values that are not a T are left out, with a
// warning in the log.
func (t Table[T]) Cache(ctx context.Context) (*Cache[T], error) {
	c := &Cache[T]{t: t, changed: make(chan struct{})}
	c.ctx, c.cancel = context.WithCancel(t.Client.Ctx())
	c.state.Store(&sorted[T]{})
	first := make(chan error, 1)
	c.ended.Go(func() { c.follow(first) })
	c.ended.Go(c.stayConfirmed)
	select {
	case err := <-first:
		if err != nil {
			_ = c.Close()
			return nil, err
		}
		return c, nil
	case <-ctx.Done():
		_ = c.Close()
		return nil, t.Client.explain(ctx.Err(), "copy prefix "+t.Prefix)
	}
}

// follow keeps the copy up to date. It sends the result of the first copy to first.
func (c *Cache[T]) follow(first chan<- error) {
	building := (&sorted[T]{}).edit()
	for c.ctx.Err() == nil {
		for s, err := range c.t.Client.follow(c.ctx, c.t.Prefix) {
			if err != nil {
				if first != nil {
					first <- err
					return
				}
				if c.ctx.Err() == nil {
					c.t.Client.logger().Warn("a cache cannot follow its table", "prefix", c.t.Prefix,
						"error", err)
				}
				break
			}
			c.apply(building, s)
			if s.rev == 0 {
				continue
			}
			c.publish(building, s.rev)
			building = c.state.Load().edit()
			if first != nil {
				first <- nil
				first = nil
			}
		}
		_ = clock.Sleep(c.ctx, followRetry)
		// The next loop gives all keys, and no deletions before.
		building = (&sorted[T]{}).edit()
	}
}

func (c *Cache[T]) apply(e *edit[T], s step) {
	for _, ch := range s.changes {
		change, err := c.t.change(ch)
		if err != nil {
			c.t.Client.logger().Warn("a cache leaves out a value", "error", err)
		}
		if err != nil || change.Deleted {
			e.delete(strings.TrimPrefix(string(ch.kv.Key), c.t.Prefix))
		} else {
			e.set(change.Key, change.Value)
		}
	}
}

func (c *Cache[T]) publish(e *edit[T], rev int64) {
	e.next.rev = rev
	next := e.next
	c.state.Store(&next)
	c.confirmed.Store(time.Now().UnixNano())
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.changed)
	c.changed = make(chan struct{})
}

// stayConfirmed asks for the revision when nothing has changed for a while, so that Age is small.
func (c *Cache[T]) stayConfirmed() {
	for clock.Sleep(c.ctx, askWhenIdle) == nil {
		if c.Age() < askWhenIdle {
			continue
		}
		_ = c.t.Client.RequestProgress(c.ctx) // the answer comes to the watch of follow
		if clock.Sleep(c.ctx, progressTimeout) == nil && c.Age() >= askWhenIdle {
			c.confirmByRead()
		}
	}
}

// confirmByRead confirms the copy if the cluster is still at its revision. A new or resumed watch
// begins at the next revision, and servers answer no progress request before that revision exists.
func (c *Cache[T]) confirmByRead() {
	ctx, cancel := context.WithTimeout(c.ctx, askWhenIdle)
	defer cancel()
	key := c.t.Prefix + "\x00" // any key that the user may read
	resp, err := c.t.Client.KV.Get(ctx, key, WithCountOnly())
	if err == nil && resp.Header.GetRevision() == c.Revision() {
		c.confirmed.Store(time.Now().UnixNano())
	}
}

// Get returns a value from memory. It takes no lock.
func (c *Cache[T]) Get(key string) (value T, found bool) { return c.state.Load().get(key) }

// All iterates over all entries in key order, as they were at one revision.
func (c *Cache[T]) All() iter.Seq2[string, T] { return c.state.Load().all() }

// Revision returns the revision up to which the copy is complete. It goes back if the cluster is
// restored from a backup.
func (c *Cache[T]) Revision() int64 { return c.state.Load().rev }

// mayAsk lets the callers of Wait share requests. It reports whether none was made during a pause.
func (c *Cache[T]) mayAsk(pause time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.asked) < pause {
		return false
	}
	c.asked = time.Now()
	return true
}

// Wait waits until the copy has all changes up to a revision. After a write, Header.Revision of its
// response is the one to wait for.
func (c *Cache[T]) Wait(ctx context.Context, revision int64) error {
	pause, ask := askFirst, time.After(askFirst)
	for {
		c.mu.Lock()
		changed := c.changed
		c.mu.Unlock()
		if c.Revision() >= revision {
			return nil
		}
		select {
		case <-changed:
		case <-ask:
			if c.mayAsk(pause) {
				_ = c.t.Client.RequestProgress(c.ctx)
			}
			pause = min(2*pause, askWhileWaiting)
			ask = time.After(pause)
		case <-ctx.Done():
			return c.t.Client.explain(ctx.Err(), "wait for the cache of "+c.t.Prefix)
		case <-c.ctx.Done():
			return c.ctx.Err()
		}
	}
}

// Age returns the time since a server has last confirmed that the copy is complete. It is a few
// seconds at most while the client has a connection.
func (c *Cache[T]) Age() time.Duration {
	return time.Since(time.Unix(0, c.confirmed.Load()))
}

// Close ends the updates. The copy stays as it is.
func (c *Cache[T]) Close() error {
	c.cancel()
	c.ended.Wait()
	return nil
}
