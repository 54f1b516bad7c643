package follow_test

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// cluster is a Source with a whole history, whose watches lag as the test wants.
type cluster struct {
	mu        sync.Mutex
	id        uint64
	history   [][]*mvccpb.Event // by revision
	compacted int64
	failure   error         // of each call and watch
	changed   chan struct{} // closed and replaced at each change
	reads     int
	listed    int // keys
	lag       func() time.Duration
}

func newCluster() *cluster {
	return &cluster{id: 1, history: make([][]*mvccpb.Event, 2), changed: make(chan struct{}),
		lag: func() time.Duration { return 0 }}
}

func (c *cluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	close(c.changed)
	c.changed = make(chan struct{})
}

func (c *cluster) revision() int64 { return int64(len(c.history) - 1) }

// write makes one revision. "key=value" puts, and "key" deletes.
func (c *cluster) write(ops ...string) {
	c.change(func() {
		var events []*mvccpb.Event
		for _, op := range ops {
			key, value, isPut := strings.Cut(op, "=")
			e := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value),
				ModRevision: c.revision() + 1}}
			old := c.keysAt(follow.Key(key), c.revision())
			switch {
			case isPut && len(old) > 0:
				e.Kv.Version = old[0].Version + 1
			case isPut:
				e.Kv.Version = 1
			case len(old) > 0:
				e.Type = mvccpb.Event_DELETE
			default:
				continue
			}
			events = append(events, e)
		}
		c.history = append(c.history, events)
	})
}

func (c *cluster) fail(err error) { c.change(func() { c.failure = err }) }
func (c *cluster) compact()       { c.change(func() { c.compacted = c.revision() }) }

func has(r follow.Range, e *mvccpb.Event) bool { return r.Covers(follow.Key(string(e.Kv.Key))) }

func (c *cluster) keysAt(r follow.Range, revision int64) (kvs []*mvccpb.KeyValue) {
	all := map[string]*mvccpb.KeyValue{}
	for _, e := range slices.Concat(c.history[:revision+1]...) {
		delete(all, string(e.Kv.Key))
		if e.Type == mvccpb.Event_PUT && has(r, e) {
			all[string(e.Kv.Key)] = e.Kv
		}
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		kvs = append(kvs, all[key])
	}
	return kvs
}

func (c *cluster) read(q follow.Query) ([]*mvccpb.KeyValue, follow.Position, error) {
	time.Sleep(c.lag()) // real time: only tests in virtual time set a lag
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reads++
	now := follow.Position{Cluster: c.id, Revision: c.revision()}
	switch {
	case c.failure != nil:
		return nil, now, c.failure
	case q.Revision == 0:
		return c.keysAt(q.Range, now.Revision), now, nil
	case q.Revision > now.Revision:
		return nil, now, rpctypes.ErrFutureRev
	case q.Revision < c.compacted:
		return nil, now, rpctypes.ErrCompacted
	}
	return c.keysAt(q.Range, q.Revision), now, nil
}

func (c *cluster) Count(_ context.Context, q follow.Query) (follow.Count, error) {
	kvs, now, err := c.read(q)
	written := q.WrittenAfter != 0 && slices.ContainsFunc(kvs, func(kv *mvccpb.KeyValue) bool {
		return kv.ModRevision > q.WrittenAfter
	})
	return follow.Count{Keys: int64(len(kvs)), Written: written, Now: now}, err
}

func (c *cluster) List(_ context.Context, q follow.Query) iter.Seq2[*mvccpb.KeyValue, error] {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		kvs, _, err := c.read(q)
		if err != nil {
			yield(nil, err)
		}
		for _, kv := range kvs {
			c.listed++
			if !yield(kv, nil) {
				return
			}
		}
	}
}

func (c *cluster) Watch(
	ctx context.Context, r follow.Range, after follow.Position,
) iter.Seq[follow.Response] {
	return func(yield func(follow.Response) bool) {
		for next := after.Revision + 1; clock.Sleep(ctx, c.lag()) == nil; {
			var resp follow.Response
			c.mu.Lock()
			changed := c.changed
			for ; next >= c.compacted && next <= c.revision() && resp.Events == nil; next++ {
				for _, e := range c.history[next] {
					if has(r, e) {
						resp.Events = append(resp.Events, e)
					}
				}
			}
			if resp.Err = c.failure; resp.Err == nil && next < c.compacted {
				resp.Err = rpctypes.ErrCompacted
			}
			c.mu.Unlock()
			if resp.Err == nil && resp.Events == nil {
				select {
				case <-changed:
				case <-ctx.Done():
				}
			} else if !yield(resp) || resp.Err != nil {
				return
			}
		}
	}
}
