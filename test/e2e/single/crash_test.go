//go:build e2e

package single

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// ack is an acknowledged write, which the server must keep.
type ack struct {
	key, value string
	rev        int64
}

// writer writes new values to its own key, and records the acknowledged ones, until it is stopped.
type writer struct {
	key  string
	acks []ack
	errs int
	done atomic.Int64 // len(acks), for other goroutines
}

// awaitWrites waits until each writer has made some more writes.
func awaitWrites(t *testing.T, ws []*writer) {
	t.Helper()
	goals := make([]int64, len(ws))
	for i, w := range ws {
		goals[i] = w.done.Load() + 10
	}
	for i, w := range ws {
		require.Eventually(t, func() bool { return w.done.Load() >= goals[i] }, patience,
			time.Millisecond, "%s is not written", w.key)
	}
}

// reconnectSoon shortens the pause of a client after a failed connection.
func reconnectSoon(cfg *clientv3.Config) {
	const pause = 20 * time.Millisecond
	cfg.DialOptions = append(cfg.DialOptions, grpc.WithConnectParams(grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause},
		MinConnectTimeout: patience,
	}))
}

func (w *writer) run(ctx context.Context, c *clientv3.Client) {
	for i := 0; ctx.Err() == nil; i++ {
		value := fmt.Sprintf("%s/%d", w.key, i)
		put, err := c.Put(ctx, w.key, value)
		if err != nil {
			w.errs++
			select { // the result is unknown; a later write will show it
			case <-time.After(5 * time.Millisecond):
			case <-ctx.Done():
			}
			continue
		}
		w.acks = append(w.acks, ack{w.key, value, put.Header.Revision})
		w.done.Add(1)
	}
}

// storm kills and restarts the server several times while writers write. It returns all
// acknowledged writes.
func storm(t *testing.T, p server, writers, kills int) []ack {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ws := make([]*writer, writers)
	var wg sync.WaitGroup
	const perClient = 10
	for i := 0; i < writers; i += perClient {
		c := p.Connect(reconnectSoon)
		for j := i; j < min(i+perClient, writers); j++ {
			ws[j] = &writer{key: fmt.Sprintf("w%03d", j)}
			wg.Go(func() { ws[j].run(ctx, c) })
		}
	}
	for range kills {
		awaitWrites(t, ws)
		p.Kill()
		p.Start()
	}
	awaitWrites(t, ws)
	stop()
	wg.Wait()
	var acks []ack
	for _, w := range ws {
		acks = append(acks, w.acks...)
	}
	return acks
}

// history returns every event since the first revision, in order.
func history(t *testing.T, c *clientv3.Client, rev int64) []*clientv3.Event {
	t.Helper()
	if rev < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var out []*clientv3.Event
	for resp := range c.Watch(ctx, "", clientv3.WithFromKey(), clientv3.WithRev(2)) {
		require.NoError(t, resp.Err())
		out = append(out, resp.Events...)
		if len(out) > 0 && out[len(out)-1].Kv.ModRevision >= rev {
			return out
		}
	}
	t.Fatal("the history ends early")
	return nil
}

// An acknowledged write survives every crash, with the revision that the client got.
func TestNoAcknowledgedWriteIsLost(t *testing.T) {
	t.Parallel()
	kills := 4
	if *long {
		kills = 60
	}
	p := start(t)
	acks := storm(t, p, 50, kills)
	require.Greater(t, len(acks), 50)
	c := p.Connect()
	get, err := c.Get(within(t, patience), "w", clientv3.WithPrefix())
	require.NoError(t, err)
	byRev := map[int64]*mvccpb.KeyValue{}
	last := int64(1)
	for _, ev := range history(t, c, get.Header.Revision) {
		require.Equal(t, last+1, ev.Kv.ModRevision, "the history has a gap")
		last = ev.Kv.ModRevision
		byRev[last] = ev.Kv
	}
	for _, a := range acks {
		kv := byRev[a.rev]
		require.NotNil(t, kv, "lost: %v", a)
		require.Equal(t, a.key, string(kv.Key), "revision %d", a.rev)
		require.Equal(t, a.value, string(kv.Value), "revision %d", a.rev)
	}
	t.Logf("%d acknowledged writes, %d kept, %d kills", len(acks), len(byRev), kills)
	p.Stop()
}

// A watch of the official client continues after crashes: it gets every change once and in order.
func TestWatchResumesAcrossCrashes(t *testing.T) {
	t.Parallel()
	kills := 4
	if *long {
		kills = 60
	}
	p := start(t)
	type seen struct {
		events []*clientv3.Event
		err    error
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var final int64
	finalKnown := make(chan struct{})
	results := make(chan seen, 2)
	watch := func(opts ...clientv3.OpOption) {
		var s seen
		defer func() { results <- s }()
		next := int64(2)
		for resp := range p.Connect().Watch(ctx, "", append(opts, clientv3.WithFromKey(),
			clientv3.WithRev(2))...) {
			if s.err = resp.Err(); s.err != nil {
				return
			}
			for _, ev := range resp.Events {
				if ev.Kv.ModRevision != next {
					s.err = fmt.Errorf("got revision %d instead of %d", ev.Kv.ModRevision, next)
					return
				}
				next++
				s.events = append(s.events, ev)
			}
			select {
			case <-finalKnown:
				if next > final {
					return
				}
			default:
			}
		}
		s.err = fmt.Errorf("the watch ended at revision %d", next)
	}
	go watch()
	go watch(clientv3.WithPrevKV(), clientv3.WithFragment(), clientv3.WithProgressNotify())
	acks := storm(t, p, 8, kills)
	// One more change, so that each watcher gets an event after it knows the last revision.
	c := p.Connect()
	get, err := c.Get(within(t, patience), "w", clientv3.WithCountOnly())
	require.NoError(t, err)
	final = get.Header.Revision + 1
	close(finalKnown)
	_, err = c.Put(within(t, patience), "z", "end")
	require.NoError(t, err)
	for range 2 {
		select {
		case s := <-results:
			require.NoError(t, s.err)
			for _, a := range acks {
				ev := s.events[a.rev-2]
				require.Equal(t, a.value, string(ev.Kv.Value), "revision %d", a.rev)
			}
		case <-time.After(patience):
			t.Fatalf("a watcher does not reach revision %d\n%s", final, p.Out)
		}
	}
}
