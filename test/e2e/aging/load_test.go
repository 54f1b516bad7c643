//go:build e2e

package aging

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

// verify stops a load, and checks its history against the keys that each client reads.
func (s *site) verify(l *workload.Load, readers ...*clientv3.Client) {
	l.Stop()
	for _, c := range readers {
		testtime.UntilNoError(s.t, "read "+l.Prefix, func() error {
			ctx := testtime.Context(s.t)
			err := l.Verify(ctx, workload.Etcd(c), l.Prefix)
			if errors.Is(err, workload.ErrNoResponse) {
				return err
			}
			require.NoError(s.t, err)
			return nil
		})
	}
}

// fillBuffers writes until each bounded buffer of a member is full, such as the recent writes of
// the audit log. The light load would need days for that, and the census would report a leak.
func (s *site) fillBuffers() {
	const writers, putsEach, keysEach = 100, 4000, 4 // the heap is level from 350,000 puts on
	value := strings.Repeat("v", 100)
	var group errgroup.Group
	for writer := range writers {
		group.Go(func() (err error) {
			for n := 0; n < putsEach && err == nil; n++ {
				ctx, cancel := context.WithTimeout(s.t.Context(), testtime.Patience)
				err = testtime.Poll(ctx, func() error {
					_, err := s.root.Put(ctx, fmt.Sprint("fill/", writer, "/", n%keysEach), value)
					return err
				})
				cancel()
			}
			return err
		})
	}
	require.NoError(s.t, group.Wait())
}

// startRound replaces the keys of the previous round with a new load and its watcher. So the live
// data stay level, and each check has a short history.
func (s *site) startRound(n int) (finish func() (acknowledged, failed int)) {
	var revision int64
	testtime.UntilNoError(s.t, "delete the previous round", func() error {
		ctx := testtime.Context(s.t)
		deleted, err := s.root.Delete(ctx, "rounds/", clientv3.WithPrefix())
		if err == nil {
			revision = deleted.Header.Revision
		}
		return err
	})
	l := workload.Start(s.t, workload.Config{Prefix: fmt.Sprintf("rounds/%d/", n), Seed: uint64(n),
		Think: time.Second})
	watching, stopWatching := context.WithCancel(s.t.Context())
	watcher := l.Watch(watching, workload.Etcd(s.root), l.Prefix, revision+1)
	for range 3 {
		l.Add("root", workload.Etcd(s.root))
	}
	return func() (acknowledged, failed int) {
		defer stopWatching()
		s.verify(l, s.root)
		require.NoError(s.t, watcher.Check(testtime.Context(s.t)))
		return len(l.Writes(0)), len(l.Failed())
	}
}

// job is work that comes again and again. A run of it may fail.
type job struct {
	name  string
	every time.Duration
	run   func(ctx context.Context, n int) error

	succeeded atomic.Int64
	failed    atomic.Int64
	lastErr   atomic.Pointer[error]
}

func (j *job) String() string {
	text := fmt.Sprintf("%s: %d succeeded, %d failed", j.name, j.succeeded.Load(), j.failed.Load())
	if err := j.lastErr.Load(); err != nil {
		text += fmt.Sprintf(" (last: %v)", *err)
	}
	return text
}

// startJobs starts all jobs. They end with the test.
func (s *site) startJobs() []*job {
	jobs := []*job{
		{name: "short-lived clients", every: 3 * time.Second, run: s.takeLock},
		{name: "v2", every: 3 * time.Second, run: s.useV2},
	}
	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	for _, j := range jobs {
		running.Go(func() { j.repeat(s.t.Context()) })
	}
	return jobs
}

func (j *job) repeat(life context.Context) {
	ticks := time.Tick(j.every)
	for n := 0; life.Err() == nil; n++ {
		ctx, cancel := context.WithTimeout(life, testtime.Patience)
		err := j.run(ctx, n)
		cancel()
		if err == nil {
			j.succeeded.Add(1)
		} else {
			j.failed.Add(1)
			j.lastErr.Store(&err)
		}
		select {
		case <-ticks:
		case <-life.Done():
		}
	}
}

// takeLock is a program that connects, renews a lease, works under a lock and ends. Each second one
// lets its lease expire, and each fifth one logs in with a password.
func (s *site) takeLock(ctx context.Context, n int) error {
	cfg := clientv3.Config{TLS: s.shopTLS, Context: ctx}
	if n%5 == 0 {
		cfg.Username, cfg.Password = httpUser, httpPassword
	}
	c, err := s.connect(cfg, s.members[n%len(s.members)])
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	session, err := concurrency.NewSession(c, concurrency.WithTTL(20), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer session.Orphan()
	if _, err := c.KeepAliveOnce(ctx, session.Lease()); err != nil {
		return err
	}
	lock := concurrency.NewMutex(session, fmt.Sprint("app/locks/", n))
	if err := lock.Lock(ctx); err != nil {
		return err
	}
	key := fmt.Sprint("app/jobs/", n)
	put, err := c.Put(ctx, key, "running", clientv3.WithLease(session.Lease()))
	if err != nil {
		return err
	}
	event := <-c.Watch(ctx, key, clientv3.WithRev(put.Header.Revision))
	if err := errors.Join(event.Err(), ctx.Err()); err != nil || n%2 == 0 {
		return err
	}
	return errors.Join(lock.Unlock(ctx), session.Close())
}

// useV2 writes a key that expires, and waits for its event.
func (s *site) useV2(ctx context.Context, n int) error {
	m, key := s.members[n%len(s.members)], fmt.Sprint("/v2/keys/services/", n)
	set, err := s.request(ctx, m, http.MethodPut, key+"?value=up&ttl=30")
	if err != nil {
		return err
	}
	var response struct{ Node struct{ ModifiedIndex int64 } }
	if err := json.Unmarshal([]byte(set), &response); err != nil {
		return err
	}
	_, err = s.request(ctx, m, http.MethodGet,
		fmt.Sprint(key, "?wait=true&waitIndex=", response.Node.ModifiedIndex))
	return err
}
