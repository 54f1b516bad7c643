package virtual_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/virtual"
)

const ruleProgress rule = "progress passes no event"

// askEvery is the shortest time between two progress requests of Kubernetes.
const askEvery = 100 * time.Millisecond

// watchCache follows a prefix as the API server of Kubernetes does.
type watchCache struct {
	known   atomic.Int64 // it has all events up to this revision
	ended   chan struct{}
	events  map[int64]bool // by revision; read it after the end
	problem error          // the first one; read it after the end
}

func newWatchCache(ctx context.Context, k *clientv3.Client, prefix string) *watchCache {
	c := &watchCache{ended: make(chan struct{}), events: map[int64]bool{}}
	responses := k.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(1),
		clientv3.WithProgressNotify())
	go func() {
		defer close(c.ended)
		for r := range responses {
			for _, e := range r.Events {
				c.advance("an event", e.Kv.ModRevision, c.known.Load()+1)
				c.events[e.Kv.ModRevision] = true
			}
			if r.IsProgressNotify() {
				c.advance("progress", r.Header.Revision, c.known.Load())
			}
		}
	}()
	return c
}

func (c *watchCache) advance(what string, rev, least int64) {
	if rev < least && c.problem == nil {
		c.problem = fmt.Errorf("%s at revision %d came after %d", what, rev, c.known.Load())
	}
	c.known.Store(rev)
}

// keepCaches gives each route a cache that asks for progress during all faults. Its prefix has a
// part of the keys, so that most revisions bring progress, and some bring events.
func (r *run) keepCaches() (check func()) {
	const prefix = keyPrefix + "1"
	caches := map[route]*watchCache{}
	for _, p := range r.people {
		if caches[p.route] != nil || r.idle {
			continue
		}
		k, err := r.c.NewEtcd(clientv3.Config{Endpoints: p.endpoints(), Context: r.ctx})
		require.NoError(r.t, err)
		caches[p.route] = newWatchCache(r.ctx, k, prefix)
		p.loop(3*askEvery, func() { _ = k.RequestProgress(r.ctx) }) // it fails during faults
	}
	return func() {
		for route, c := range caches {
			<-c.ended
			for _, o := range r.history.Ops() {
				if o.Changed() && strings.HasPrefix(o.Key, prefix) && o.Rev <= c.known.Load() &&
					!c.events[o.Rev] {
					c.problem = fmt.Errorf("the event of revision %d is missing", o.Rev)
				}
			}
			if c.problem != nil {
				r.note(ruleProgress, fmt.Errorf("route %s: %w", route, c.problem))
			}
		}
	}
}

// A cache that polls learns of each write to another key without a further request.
func TestProgressIsPromptOnEachRoute(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Proxy: true})
		writer := c.Etcd(c.Leader().URL())
		for _, url := range []string{c.Leader().URL(), c.Followers()[0].URL(), c.ProxyURL()} {
			ctx, cancel := context.WithCancel(t.Context())
			k := c.Etcd(url)
			cache := newWatchCache(ctx, k, "cached/")
			c.Etcd(url).Watch(ctx, "events/") // another client, which wants no progress
			time.Sleep(time.Second)
			for range 3 {
				time.Sleep(askEvery)
				require.NoError(t, k.RequestProgress(ctx))
			}
			for range 5 {
				put, err := writer.Put(ctx, "other", "")
				require.NoError(t, err)
				time.Sleep(askEvery / 10)
				require.Equal(t, put.Header.Revision, cache.known.Load(), url)
			}
			cancel()
			<-cache.ended
			require.NoError(t, cache.problem)
		}
	})
}
