//go:build e2e

package usecases

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/process"
)

// guarded is a resource outside of the cluster that the lock protects: a counter in a file. It
// records which tokens its users had, and whether they overlapped.
type guarded struct {
	t    testing.TB
	file string

	mu                sync.Mutex
	token             uint64 // the largest token so far
	inside            int    // number of present users
	overlaps, refused int
}

func newGuarded(t testing.TB) *guarded {
	g := &guarded{t: t, file: filepath.Join(t.TempDir(), "counter")}
	require.NoError(t, os.WriteFile(g.file, []byte("0"), 0o600))
	return g
}

// round is the work of a lock holder: it reads the counter, and a little later writes the next
// number. It reports whether the resource accepted the write. A holder that dies in between writes
// nothing.
func (g *guarded) round(token uint64, dies bool) bool {
	g.mu.Lock()
	if g.inside > 0 {
		g.overlaps++
	}
	g.inside++
	if token > g.token {
		g.token = token
	}
	b, err := os.ReadFile(g.file)
	g.mu.Unlock()
	n, convErr := strconv.Atoi(string(b))
	if err != nil || convErr != nil {
		g.t.Errorf("counter: %v %v", err, convErr)
	}
	time.Sleep(time.Duration(1+token%5) * time.Millisecond)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside--
	if dies {
		return false
	}
	if token < g.token {
		g.refused++
		return false
	}
	if err = os.WriteFile(g.file, []byte(strconv.Itoa(n+1)), 0o600); err != nil {
		g.t.Error(err)
	}
	return true
}

func (g *guarded) count() int {
	b, err := os.ReadFile(g.file)
	require.NoError(g.t, err)
	n, err := strconv.Atoi(string(b))
	require.NoError(g.t, err)
	return n
}

// underLoad runs 50 rounds on each of 20 clients. Five of them die, and one member is killed and
// restarted. The argument of each round says whether the client dies in it.
func underLoad(t *testing.T, g *process.Group, r *guarded,
	client func(i int, dies func(round int) bool) (rounds int)) {
	var done sync.WaitGroup
	var total, ready atomic.Int64
	doomed, dice := map[int]int{}, random(0)
	for len(doomed) < 5 {
		doomed[dice.IntN(20)] = 5 + dice.IntN(40)
	}
	for i := range 20 {
		done.Go(func() {
			n := client(i, func(round int) bool {
				ready.Add(1)
				at, ok := doomed[i]
				return ok && round == at
			})
			total.Add(int64(n))
		})
	}
	for range 20 { // a fifth of the rounds
		process.AwaitMore(t, "rounds", ready.Load, 10)
	}
	m := g.Members[dice.IntN(3)]
	m.Kill()
	process.AwaitMore(t, "rounds", ready.Load, 10)
	m.Start()
	done.Wait()
	want := 0
	for i := range 20 {
		if at, ok := doomed[i]; ok {
			want += at
		} else {
			want += 50
		}
	}
	t.Logf("%d rounds, %d overlaps, %d stale writes refused", total.Load(), r.overlaps, r.refused)
	require.EqualValues(t, r.count(), total.Load(), "the counter")
	// A round may fail if its member was killed. All others succeed.
	require.LessOrEqual(t, want-int(total.Load()), r.refused)
	// No client paused for as long as its TTL, so two clients never held the lock together.
	require.Zero(t, r.overlaps)
}

// TestLockUnderLoadV3: mutual exclusion under load, with etcd's client of v3.
func TestLockUnderLoadV3(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	r := newGuarded(t)
	var clients []*clientv3.Client
	for range 20 {
		clients = append(clients, g.Connect())
	}
	underLoad(t, g, r, func(i int, dies func(int) bool) (ok int) {
		l := &v3Lock{c: clients[i]}
		defer func() {
			if l.s != nil {
				l.s.Orphan()
			}
		}()
		for round := range 50 {
			token, err := l.lock(t)
			if err != nil {
				t.Errorf("client %d: %v", i, err)
				return ok
			}
			if dies(round) {
				r.round(token, true)
				return ok
			}
			if r.round(token, false) {
				ok++
			}
			if err := l.unlock(t); err != nil {
				t.Errorf("client %d: %v", i, err)
				return ok
			}
		}
		return ok
	})
}

// v3Lock is the mutex of etcd's client. It makes a new session if the old one is lost. If a member
// is killed, the result of a write is unknown, but both calls can be repeated.
type v3Lock struct {
	c *clientv3.Client
	s *concurrency.Session
	m *concurrency.Mutex
}

func (l *v3Lock) lock(t testing.TB) (token uint64, err error) {
	for range 20 {
		if l.s == nil {
			if l.s, err = concurrency.NewSession(l.c, concurrency.WithTTL(5)); err != nil {
				l.s = nil
				time.Sleep(200 * time.Millisecond)
				continue
			}
			l.m = concurrency.NewMutex(l.s, "load")
		}
		if err = l.m.Lock(within(t, 2*time.Minute)); err == nil {
			var kv *clientv3.GetResponse
			if kv, err = l.c.Get(within(t, patience), l.m.Key()); err == nil && len(kv.Kvs) == 1 {
				return uint64(kv.Kvs[0].CreateRevision), nil
			}
		}
		select {
		case <-l.s.Done():
			l.s = nil
		case <-time.After(200 * time.Millisecond):
		}
		if err == nil || errors.Is(err, rpctypes.ErrLeaseNotFound) ||
			errors.Is(err, concurrency.ErrSessionExpired) {
			l.s = nil
		}
	}
	return 0, fmt.Errorf("cannot get the lock: %v", err)
}

func (l *v3Lock) unlock(t testing.TB) (err error) {
	for range 20 {
		if err = l.m.Unlock(within(t, patience)); err == nil {
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	return err
}

// v2Lock is the lock of lock_order.sh. Its keys have a TTL of a few seconds, and are renewed while
// the client needs them.
type v2Lock struct {
	c    *v2Client
	dir  string
	ttl  int
	name string
	key  string
	stop chan struct{}
	lost atomic.Bool
}

// lock returns the fencing token, which is the index at which the key was created.
func (l *v2Lock) lock(end func() bool) (token uint64, ok bool) {
	ttl := strconv.Itoa(l.ttl)
	for !end() {
		a := l.c.do(end, "POST", l.dir, url.Values{"value": {l.name}, "ttl": {ttl}})
		if a == nil || a.Status != 201 {
			continue
		}
		l.key, l.stop = a.Node.Key, make(chan struct{})
		l.lost.Store(false)
		go l.renew(l.key, l.stop)
		for !l.lost.Load() && !end() {
			line := l.c.do(end, "GET", l.dir+"?sorted=true&quorum=true", nil)
			if line == nil {
				break
			}
			i := slices.IndexFunc(line.Node.Nodes, func(n v2Node) bool { return n.Key == l.key })
			if i == 0 {
				return a.Node.Created, true
			}
			if i < 0 {
				break // the key has expired: try again
			}
			// The key before this one changes only when it is deleted. If the member ends the
			// watch, or the watch takes too long, it is repeated.
			_, _ = l.c.once("GET", fmt.Sprintf("%s?wait=true&waitIndex=%d", line.Node.Nodes[i-1].Key,
				line.Index+1), nil)
		}
		l.abandon()
	}
	return 0, false
}

func (l *v2Lock) renew(key string, stop chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(l.ttl) * time.Second / 4):
		}
		a, err := l.c.once("PUT", key+"?prevValue="+l.name, url.Values{"refresh": {"true"},
			"ttl": {strconv.Itoa(l.ttl)}})
		if err == nil && a.Status >= 400 {
			l.lost.Store(true)
			return
		}
	}
}

// abandon stops the renewals, as if the client had died.
func (l *v2Lock) abandon() { close(l.stop) }

func (l *v2Lock) unlock(end func() bool) {
	l.abandon()
	l.c.do(end, "DELETE", l.key+"?prevValue="+l.name, nil)
}

// TestLockUnderLoadV2: mutual exclusion under load, with the v2 API.
func TestLockUnderLoadV2(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	r := newGuarded(t)
	deadline := time.Now().Add(4 * time.Minute)
	end := func() bool { return time.Now().After(deadline) }
	underLoad(t, g, r, func(i int, dies func(int) bool) (ok int) {
		l := &v2Lock{c: newV2(g, i), dir: "/load", ttl: 5, name: fmt.Sprint("client-", i)}
		for round := range 50 {
			token, held := l.lock(end)
			if !held {
				t.Errorf("client %d does not get the lock", i)
				return ok
			}
			if dies(round) {
				r.round(token, true)
				l.abandon()
				return ok
			}
			if r.round(token, false) {
				ok++
			}
			l.unlock(end)
		}
		return ok
	})
}

// TestLockDuringFaults: clients take a lock while members fail.
func TestLockDuringFaults(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	const ttl = 120
	a, b := session(t, g.Connect(), ttl), session(t, g.Connect(), ttl)
	ma, mb := concurrency.NewMutex(a, "res"), concurrency.NewMutex(b, "res")
	require.NoError(t, ma.Lock(within(t, patience)))
	got := make(chan error, 1)
	wait, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() { got <- mb.Lock(wait) }()
	c := g.Connect()
	soon(t, func() bool {
		return len(get(t, c, "res/", clientv3.WithPrefix()).Kvs) == 2
	}, "B waits")

	holds := func() {
		t.Helper()
		r, err := c.Txn(within(t, patience)).If(ma.IsOwner()).Then(clientv3.OpGet("k")).Commit()
		require.NoError(t, err)
		require.True(t, r.Succeeded, "A has the lock")
		select {
		case err := <-got:
			t.Fatalf("B has stopped waiting: %v", err)
		case <-a.Done():
			t.Fatal("the session of A has ended")
		default:
		}
	}
	for range 2 {
		lead := g.Leader()
		lead.Kill()
		soon(t, func() bool {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_, err := a.Client().KeepAliveOnce(ctx, a.Lease())
			return err == nil
		}, "A renews")
		holds()
		lead.Start()
	}
	holds()

	// Without a majority, no client gets the lock.
	x, y := g.Members[1], g.Members[2]
	x.Stop()
	y.Stop()
	m := concurrency.NewMutex(a, "other")
	require.Error(t, m.Lock(within(t, 4*time.Second)))
	select {
	case err := <-got:
		t.Fatalf("B has stopped waiting: %v", err)
	default:
	}
	x.Start()
	y.Start()
	holdsSoon := func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		r, err := c.Txn(ctx).If(ma.IsOwner()).Then(clientv3.OpGet("k")).Commit()
		return err == nil && r.Succeeded
	}
	soon(t, holdsSoon, "A holds it again, as its lease had time left")
	for _, m := range g.Members {
		r, err := g.Connect(m).Get(within(t, patience), "res/", clientv3.WithFirstCreate()...)
		require.NoError(t, err)
		require.Equal(t, ma.Key(), string(r.Kvs[0].Key))
	}
	require.NoError(t, ma.Unlock(within(t, patience)))
	require.NoError(t, <-got)
}
