//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
)

// load has clients that write and read until they are stopped. Each client increments a counter in
// its own key.
type load struct {
	t      testing.TB
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex
	acked  map[string]int // last acknowledged value of each key
	calls  int
	keys   []string
	failed []error
}

// startLoad starts a number of writers. Each has a client of its own.
func startLoad(t testing.TB, g *process.Group, writers int) *load {
	l := &load{t: t, acked: map[string]int{}}
	var ctx context.Context
	ctx, l.cancel = context.WithCancel(context.Background())
	for i := range writers {
		c := g.Connect()
		key := fmt.Sprintf("load/%d", i)
		l.keys = append(l.keys, key)
		l.wg.Add(1)
		go func() {
			defer l.wg.Done()
			l.write(ctx, c, key)
		}()
	}
	t.Cleanup(l.cancel)
	return l
}

func (l *load) write(ctx context.Context, c *clientv3.Client, key string) {
	for n := 1; ctx.Err() == nil; n++ {
		call, cancel := context.WithTimeout(ctx, patience)
		_, err := c.Put(call, key, fmt.Sprint(n))
		cancel()
		if err == nil && n%3 == 0 {
			call, cancel = context.WithTimeout(ctx, patience)
			var r *clientv3.GetResponse
			if r, err = c.Get(call, key); err == nil &&
				(len(r.Kvs) != 1 || string(r.Kvs[0].Value) != fmt.Sprint(n)) {
				err = fmt.Errorf("key %s: read %v after %d was acknowledged", key, r.Kvs, n)
			}
			cancel()
		}
		if ctx.Err() != nil {
			return
		}
		l.mu.Lock()
		l.calls++
		if err != nil {
			l.failed = append(l.failed, fmt.Errorf("%s: %w", key, err))
		} else {
			l.acked[key] = n
		}
		l.mu.Unlock()
	}
}

// stop ends the load, and checks that every acknowledged write can be read.
func (l *load) stop(g *process.Group) {
	l.t.Helper()
	l.cancel()
	l.wg.Wait()
	c := g.Connect()
	for key, n := range l.acked {
		r, err := c.Get(within(l.t, patience), key)
		require.NoError(l.t, err)
		require.Len(l.t, r.Kvs, 1)
		var got int
		_, err = fmt.Sscan(string(r.Kvs[0].Value), &got)
		require.NoError(l.t, err)
		require.GreaterOrEqual(l.t, got, n, key)
	}
}

// goesOn waits until each writer has an acknowledged write that began after this call.
func (l *load) goesOn() {
	l.t.Helper()
	for _, key := range l.keys {
		process.AwaitMore(l.t, "writes of "+key, func() int64 {
			l.mu.Lock()
			defer l.mu.Unlock()
			return int64(l.acked[key])
		}, 5)
	}
}
