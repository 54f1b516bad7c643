//go:build e2e

package cluster

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/test/process"
)

// TestWritesSurviveBrokenConnections: the connections between members lose data and break again and
// again, while clients write on every member. No write fails, and each takes effect once.
func TestWritesSurviveBrokenConnections(t *testing.T) {
	t.Parallel()
	g := &process.Group{T: t}
	r := newRelay(t)
	for _, name := range []string{"a", "b", "c"} {
		listen := process.FreeAddr(t)
		m := process.NewMember(t, name, "--listen-peer-urls", "http://"+listen)
		m.Peer = r.forward(listen)
		g.Members = append(g.Members, m)
	}
	g.Start()
	finish := writeEverywhere(g)
	c := g.Connect()
	for range 5 {
		awaitRevisions(t, c, 200)
		r.breakAll()
	}
	finish()
}

// awaitRevisions waits until the cluster has made n more revisions.
func awaitRevisions(t *testing.T, c *clientv3.Client, n int64) {
	t.Helper()
	var goal int64
	require.Eventually(t, func() bool {
		r, err := c.Get(t.Context(), "any")
		if err == nil && goal == 0 {
			goal = r.Header.Revision + n
		}
		return err == nil && r.Header.Revision >= goal
	}, patience, 10*time.Millisecond, "the writers do not go on")
}

// writeEverywhere starts clients that write one key through each member. They never repeat a write.
// finish lets them go on for some writes, stops them, and checks that each write had one effect.
func writeEverywhere(g *process.Group) (finish func()) {
	t := g.T.(*testing.T)
	ctx, stop := context.WithCancel(t.Context())
	var writers errgroup.Group
	var puts atomic.Int64
	for _, m := range g.Members {
		c := g.Connect(m)
		for range 4 {
			writers.Go(func() error {
				defer stop()
				for ctx.Err() == nil {
					if _, err := c.Put(within(t, patience), "k", "v"); err != nil {
						return err
					}
					puts.Add(1)
					time.Sleep(time.Millisecond) // other tests need the processors, too
				}
				return nil
			})
		}
	}
	return func() {
		before := puts.Load()
		require.Eventually(t, func() bool {
			return puts.Load() > before+100 || ctx.Err() != nil
		}, patience, 10*time.Millisecond)
		stop()
		require.NoError(t, writers.Wait())
		got, err := g.Connect().Get(within(t, patience), "k")
		require.NoError(t, err)
		require.Equal(t, puts.Load(), got.Kvs[0].Version)
	}
}

// relay forwards TCP connections until the test ends.
type relay struct {
	t       *testing.T
	workers sync.WaitGroup
	mu      sync.Mutex
	open    []*lossyConn
}

// lossyConn drops what is written to it once it is broken.
type lossyConn struct {
	net.Conn
	broken atomic.Bool
}

func (c *lossyConn) Write(b []byte) (int, error) {
	if c.broken.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// newRelay must be called before members are made, so that their connections end first.
func newRelay(t *testing.T) *relay {
	r := &relay{t: t}
	t.Cleanup(r.workers.Wait)
	return r
}

// forward returns a new address that leads to the given one.
func (r *relay) forward(to string) string {
	l, err := net.Listen("tcp", process.FreeAddr(r.t))
	require.NoError(r.t, err)
	r.t.Cleanup(func() { _ = l.Close() })
	r.workers.Go(func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			r.copy(&lossyConn{Conn: in}, out)
			r.copy(&lossyConn{Conn: out}, in)
		}
	})
	return l.Addr().String()
}

func (r *relay) copy(to *lossyConn, from net.Conn) {
	r.mu.Lock()
	r.open = append(r.open, to)
	r.mu.Unlock()
	r.workers.Go(func() {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	})
}

// breakAll lets all connections lose their data for a moment, and closes them.
func (r *relay) breakAll() {
	r.mu.Lock()
	all := r.open
	r.open = nil
	r.mu.Unlock()
	for _, c := range all {
		c.broken.Store(true)
		time.Sleep(time.Millisecond) // one after the other, so that the others go on
	}
	time.Sleep(10 * time.Millisecond)
	for _, c := range all {
		_ = c.Close()
	}
}
