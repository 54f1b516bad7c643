//go:build e2e

package usecases

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/process"
)

func session(t testing.TB, c *clientv3.Client, ttl int) *concurrency.Session {
	t.Helper()
	s, err := concurrency.NewSession(c, concurrency.WithTTL(ttl))
	require.NoError(t, err)
	t.Cleanup(func() { s.Orphan() })
	return s
}

// TestLockExcludes: two clients hold a lock, one after the other.
func TestLockExcludes(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	var mu sync.Mutex
	var spans [][2]time.Time
	var two sync.WaitGroup
	seen := make(chan struct{}) // the test has seen both keys
	for range 2 {
		s := session(t, g.Connect(), 10)
		two.Go(func() {
			m := concurrency.NewMutex(s, "/my-lock/")
			if err := m.Lock(within(t, patience)); err != nil {
				t.Error(err)
				return
			}
			from := time.Now()
			<-seen
			mu.Lock()
			spans = append(spans, [2]time.Time{from, time.Now()})
			mu.Unlock()
			if err := m.Unlock(within(t, patience)); err != nil {
				t.Error(err)
			}
		})
	}
	soon(t, func() bool {
		return len(get(t, c, "/my-lock/", clientv3.WithPrefix()).Kvs) == 2
	}, "two contend")
	kvs := get(t, c, "/my-lock/", clientv3.WithPrefix()).Kvs
	for _, kv := range kvs {
		require.Equal(t, fmt.Sprintf("/my-lock//%x", kv.Lease), string(kv.Key))
		require.Empty(t, kv.Value)
	}
	require.NotEqual(t, kvs[0].CreateRevision, kvs[1].CreateRevision)
	close(seen)
	two.Wait()
	require.Len(t, spans, 2)
	require.False(t, spans[1][0].Before(spans[0][1]), "both held the lock at the same time: %v", spans)
}

// TestLockOrder: twenty clients get a lock in the order in which they requested it. Each release
// lets exactly one client continue. One client stops waiting, and the session of another one ends.
func TestLockOrder(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	granted := make(chan int, 20)
	type contender struct {
		s     *concurrency.Session
		m     *concurrency.Mutex
		leave context.CancelFunc
		err   chan error
	}
	var line []*contender
	for i := range 20 {
		s := session(t, g.Connect(g.Members[i%3]), 30)
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		x := &contender{s: s, m: concurrency.NewMutex(s, "line"), leave: cancel,
			err: make(chan error, 1)}
		line = append(line, x)
		go func() {
			err := x.m.Lock(ctx)
			if err == nil {
				granted <- i
			}
			x.err <- err
		}()
		soon(t, func() bool {
			return len(get(t, c, "line/", clientv3.WithPrefix()).Kvs) == i+1
		}, "%d are in line", i+1)
	}
	line[5].leave()
	require.ErrorIs(t, <-line[5].err, context.Canceled)
	soon(t, func() bool {
		return len(get(t, c, "line/", clientv3.WithPrefix()).Kvs) == 19
	}, "who has left is out of line")
	_, err := c.Revoke(within(t, patience), line[8].s.Lease())
	require.NoError(t, err)
	for i := range 20 {
		if i == 5 {
			continue
		}
		if i == 8 {
			require.ErrorIs(t, <-line[8].err, concurrency.ErrSessionExpired)
			continue
		}
		select {
		case who := <-granted:
			require.Equal(t, i, who)
		case <-time.After(patience):
			t.Fatalf("%d does not get the lock", i)
		}
		if i == 3 {
			select {
			case who := <-granted:
				t.Fatalf("%d has the lock at the same time as %d", who, i)
			case <-time.After(500 * time.Millisecond):
			}
		}
		require.NoError(t, line[i].m.Unlock(within(t, patience)))
	}
}

// TestLockWithEtcdctl: one etcdctl holds a lock, and another one waits until the first one ends.
func TestLockWithEtcdctl(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	a := ctl(t, g, "lock", "res")
	soon(t, func() bool {
		return strings.HasSuffix(a.out.String(), "\n\n")
	}, "A holds: %q", a.out)
	require.Regexp(t, `^res/[0-9a-f]+\n\n$`, a.out.String())
	b := ctl(t, g, "lock", "res", "echo", "got it")
	soon(t, func() bool {
		return len(get(t, c, "res/", clientv3.WithPrefix()).Kvs) == 2
	}, "B waits: A says %q, B %q", a.out, b.out)
	require.Empty(t, b.out.String())
	a.stop(syscall.SIGINT)
	b.says("got it\n")
	<-b.end
	env := run(t, g, "lock", "res", "--", "sh", "-c", "echo $ETCD_LOCK_KEY $ETCD_LOCK_REV")
	require.Regexp(t, `^res/[0-9a-f]+ [1-9][0-9]*$`, env)

	a = ctl(t, g, "lock", "--ttl", "5", "res")
	soon(t, func() bool {
		return strings.HasSuffix(a.out.String(), "\n\n")
	}, "A holds: %q", a.out)
	b = ctl(t, g, "lock", "res", "echo", "got it")
	soon(t, func() bool {
		return len(get(t, c, "res/", clientv3.WithPrefix()).Kvs) == 2
	}, "B waits: A says %q, B %q", a.out, b.out)
	a.stop(syscall.SIGKILL)
	b.says("got it\n")
}

// TestLockOwner: only the owner of a lock can unlock it.
func TestLockOwner(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	a, b := session(t, g.Connect(), 30), session(t, g.Connect(), 30)
	ma, mb := concurrency.NewMutex(a, "res"), concurrency.NewMutex(b, "res")
	require.NoError(t, ma.Lock(within(t, patience)))
	require.ErrorIs(t, mb.TryLock(within(t, patience)), concurrency.ErrLocked)
	c := g.Connect()
	there := func() bool { return len(get(t, c, ma.Key()).Kvs) == 1 }
	_ = mb.Unlock(within(t, patience))
	require.True(t, there())
	require.NoError(t, b.Close())
	require.True(t, there())

	release := func(own int64) bool {
		r, err := c.Txn(within(t, patience)).If(clientv3.Compare(clientv3.CreateRevision(ma.Key()),
			"=", own)).Then(clientv3.OpDelete(ma.Key())).Commit()
		require.NoError(t, err)
		return r.Succeeded
	}
	own := get(t, c, ma.Key()).Kvs[0].CreateRevision
	require.False(t, release(own+1))
	require.True(t, there())
	require.True(t, release(own))
	require.False(t, there())
}
