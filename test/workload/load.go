package workload

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/test/testtime"
)

// sharedKeys is the number of keys for which all workers compete.
const sharedKeys = 5

// Config describes a load. The zero value is valid.
type Config struct {
	Prefix  string // of all keys; "load/" by default
	Seed    uint64
	Think   time.Duration // average time between two calls of a worker; 8 ms by default
	Timeout time.Duration // of a call; Within by default
	// Within bounds each wait of the load. Only a test in virtual time may set it.
	Within time.Duration
	// OnlyNew lets the workers put only new keys, so that each write can be found later.
	OnlyNew bool
}

// Load has workers that read and write until they are stopped. Their calls are one history. Only
// the test's goroutine may call its own methods.
type Load struct {
	*History
	Config
	t        testing.TB
	life     context.Context // ends with the test
	running  context.Context // ends with Stop
	stop     context.CancelFunc
	wg       sync.WaitGroup
	workers  uint64
	watchers []*Watcher
}

// Start returns a load without workers. It ends with the test at the latest.
func Start(t testing.TB, cfg Config) *Load {
	cfg.Prefix = cmp.Or(cfg.Prefix, "load/")
	cfg.Think = cmp.Or(cfg.Think, 8*time.Millisecond)
	cfg.Within = cmp.Or(cfg.Within, testtime.Patience)
	cfg.Timeout = cmp.Or(cfg.Timeout, cfg.Within)
	l := &Load{History: NewHistory(), Config: cfg, t: t, life: t.Context()}
	l.running, l.stop = context.WithCancel(l.life)
	t.Cleanup(l.Stop)
	return l
}

// Add starts a worker, which makes one call at a time. Several workers may have the same via.
func (l *Load) Add(via string, c Client) {
	l.workers++
	id, running := l.workers, l.running
	l.wg.Go(func() { l.work(running, id, via, c) })
}

func (l *Load) work(running context.Context, id uint64, via string, c Client) {
	rng := rand.New(rand.NewPCG(l.Seed, id))
	last := map[string]string{} // what this worker has seen of each shared key
	for n := 1; running.Err() == nil; n++ {
		op := Op{Kind: Put, Key: fmt.Sprint(l.Prefix, "shared/", rng.IntN(sharedKeys)), Via: via,
			Value: fmt.Sprintf("w%d.%d", id, n)}
		switch p := rng.IntN(100); {
		case l.OnlyNew || p < 10:
			op.Key = l.Prefix + "new/" + op.Value
		case p < 45:
			op.Kind, op.Value = Get, ""
		case p < 50:
			op.Kind, op.Value = Delete, ""
		case p < 72:
			op.Kind, op.Expect = Swap, last[op.Key]
		}
		ctx, cancel := context.WithTimeout(l.life, l.Timeout)
		op = l.Do(ctx, c, op)
		cancel()
		rest := time.Duration(1 + rng.Int64N(int64(2*l.Think)))
		switch {
		case op.Err != nil:
			rest += 50 * time.Millisecond
		case op.Changed():
			last[op.Key] = op.Value
		default:
			last[op.Key] = op.Seen
		}
		select {
		case <-time.After(rest):
		case <-running.Done():
		}
	}
}

// AddWatcher starts a watcher of the keys of the load, which Finish checks.
func (l *Load) AddWatcher(c Client) *Watcher {
	l.t.Helper()
	_, rev, err := c.List(l.patient(), l.Prefix+"none")
	if err != nil {
		l.t.Fatal(err)
	}
	w := l.Watch(l.life, c, l.Prefix, rev+1)
	l.watchers = append(l.watchers, w)
	return w
}

func (l *Load) patient() context.Context {
	ctx, cancel := context.WithTimeout(l.life, l.Within)
	l.t.Cleanup(cancel)
	return ctx
}

// GoesOn waits for n more acknowledged writes of each via, or for n in all if none is given.
func (l *Load) GoesOn(n int, via ...string) {
	l.t.Helper()
	from, ctx := l.Now(), l.patient()
	await := func(via ...string) {
		l.t.Helper()
		err := testtime.Poll(ctx, func() error {
			if got := len(l.Writes(from, via...)); got < n {
				return fmt.Errorf("%d of %d writes", got, n)
			}
			return nil
		})
		if err != nil {
			failed := l.Failed()
			l.t.Fatalf("the writes via %q do not go on: %v; the last failures: %v", via, err,
				failed[max(0, len(failed)-5):])
		}
	}
	await(via...)
	for _, name := range via {
		await(name)
	}
}

// Stop ends all workers after their present calls. Add may start new ones.
func (l *Load) Stop() {
	l.stop()
	l.wg.Wait()
	l.running, l.stop = context.WithCancel(l.life)
}

// Finish stops the workers. It fails the test unless the history is right, each reader finds all
// acknowledged writes, and each watcher has got them.
func (l *Load) Finish(reader Client, more ...Client) {
	l.t.Helper()
	l.Stop()
	if len(l.Writes(0)) == 0 {
		l.t.Fatal("no write was acknowledged")
	}
	for i, c := range append([]Client{reader}, more...) {
		if err := l.Verify(l.patient(), c, l.Prefix); err != nil {
			l.t.Fatalf("reader %d: %v", i, err)
		}
	}
	for i, w := range l.watchers {
		if err := w.Check(l.patient()); err != nil {
			l.t.Fatalf("watcher %d: %v", i, err)
		}
	}
	l.t.Logf("%d operations, %d of them failed", len(l.Ops()), len(l.Failed()))
}
