//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
	"github.com/cairn-kv/cairn/test/workload"
)

// story is a cluster for one scenario, with short forms of the usual steps. Each step fails the
// test if it cannot be done.
type story struct {
	*virtual.Cluster
	t    *testing.T
	ctx  context.Context  // ends with the test, or after ten virtual minutes
	k    *clientv3.Client // knows the first voters
	web  *http.Client
	logs sync.Map // a *transcript for each member
}

// tell runs a scenario in virtual time.
func tell(t *testing.T, f virtual.Features, scenario func(t *testing.T, s *story)) {
	t.Helper()
	virtual.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		s, configure := &story{t: t, ctx: ctx}, f.Configure
		f.Configure = func(m *virtual.Member, cfg *config.Config) {
			cfg.Logger = slog.New(slog.NewMultiHandler(cfg.Logger.Handler(),
				slog.NewTextHandler(s.log(m), nil)))
			if configure != nil {
				configure(m, cfg)
			}
		}
		s.Cluster = virtual.New(t, f)
		s.k, s.web = s.at(s.Members[:s.Voters]...), s.HTTP()
		s.web.Transport.(*http.Transport).DisableKeepAlives = false
		defer s.web.CloseIdleConnections()
		scenario(t, s)
	})
}

// withOptions returns three members whose options f changes.
func withOptions(f func(*config.Config)) virtual.Features {
	return virtual.Features{Configure: func(_ *virtual.Member, cfg *config.Config) { f(cfg) }}
}

// transcript is the log of all runs of a member.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *transcript) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *transcript) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (s *story) log(m *virtual.Member) *transcript {
	l, _ := s.logs.LoadOrStore(m, new(transcript))
	return l.(*transcript)
}

// logged waits until a member has logged a text.
func (s *story) logged(m *virtual.Member, text string) {
	s.t.Helper()
	s.await(m.Name+" logs "+text, func() bool { return strings.Contains(s.log(m).String(), text) })
}

// await waits for a condition, and returns how long that took.
func (s *story) await(what string, done func() bool) time.Duration {
	s.t.Helper()
	began := time.Now()
	for ; !done(); time.Sleep(max(10*time.Millisecond, time.Since(began)/20)) {
		require.Less(s.t, time.Since(began), 3*time.Minute, "not yet: %s", what)
	}
	return time.Since(began)
}

func (s *story) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(s.ctx, d)
	s.t.Cleanup(cancel)
	return ctx
}

// together calls f n times at once, and waits for all.
func (s *story) together(n int, f func(i int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { f(i) })
	}
	all.Wait()
	require.False(s.t, s.t.Failed())
}

// meanwhile runs f in the background. stop ends the context of f, and waits for f.
func (s *story) meanwhile(f func(ctx context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	stop = func() { cancel(); running.Wait() }
	s.t.Cleanup(stop)
	return stop
}

func (s *story) ok(_ any, err error) {
	s.t.Helper()
	require.NoError(s.t, err)
}

// at returns etcd's client for some members.
func (s *story) at(members ...*virtual.Member) *clientv3.Client {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.URL())
	}
	return s.Etcd(urls...)
}

// nth returns each of the first three members in turn.
func (s *story) nth(i int) *virtual.Member { return s.Members[i%3] }

func (s *story) others(than ...*virtual.Member) []*virtual.Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m *virtual.Member) bool {
		return slices.Contains(than, m)
	})
}

// start starts members, and waits until they serve.
func (s *story) start(members ...*virtual.Member) {
	s.t.Helper()
	for _, m := range members {
		m.Start()
	}
	for _, m := range members {
		require.NoError(s.t, m.Await())
	}
}

func (s *story) put(key, value string, opts ...clientv3.OpOption) (rev int64) {
	s.t.Helper()
	r, err := s.k.Put(s.ctx, key, value, opts...)
	require.NoError(s.t, err)
	return r.Header.Revision
}

func (s *story) get(k clientv3.KV, key string, opts ...clientv3.OpOption) *clientv3.GetResponse {
	s.t.Helper()
	r, err := k.Get(s.ctx, key, opts...)
	require.NoError(s.t, err)
	return r
}

// count returns the number of keys with a prefix.
func (s *story) count(prefix string) int {
	s.t.Helper()
	return int(s.get(s.k, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()).Count)
}

// holds reports whether a comparison holds, and runs some operations if so.
func (s *story) holds(k clientv3.KV, is clientv3.Cmp, then ...clientv3.Op) bool {
	s.t.Helper()
	r, err := k.Txn(s.ctx).If(is).Then(then...).Else(clientv3.OpGet("any")).Commit()
	require.NoError(s.t, err)
	return r.Succeeded
}

// leased puts a key with a new lease.
func (s *story) leased(key string, ttl int64) clientv3.LeaseID {
	s.t.Helper()
	r, err := s.k.Grant(s.ctx, ttl)
	require.NoError(s.t, err)
	s.put(key, "v", clientv3.WithLease(r.ID))
	return r.ID
}

func (s *story) session(k *clientv3.Client, ttl int) *concurrency.Session {
	s.t.Helper()
	session, err := concurrency.NewSession(k, concurrency.WithTTL(ttl))
	require.NoError(s.t, err)
	s.t.Cleanup(session.Orphan)
	return session
}

func (s *story) status(m *virtual.Member) *clientv3.StatusResponse {
	s.t.Helper()
	k := s.at(m)
	defer func() { _ = k.Close() }()
	r, err := pb.NewMaintenanceClient(k.ActiveConnection()).Status(s.ctx, &pb.StatusRequest{})
	require.NoError(s.t, err)
	return (*clientv3.StatusResponse)(r)
}

func (s *story) id(m *virtual.Member) uint64 { return s.status(m).Header.MemberId }

// agree checks that all members that serve have the same keys. Nobody may write meanwhile.
func (s *story) agree() {
	s.t.Helper()
	hashes := map[uint32]string{}
	for _, m := range s.Members {
		if m.Serves() {
			k := s.at(m)
			r, err := pb.NewMaintenanceClient(k.ActiveConnection()).HashKV(s.ctx,
				&pb.HashKVRequest{Revision: s.get(k, "any").Header.Revision})
			require.NoError(s.t, err)
			hashes[r.Hash] += m.Name
		}
	}
	require.Len(s.t, hashes, 1)
}

// feed collects the events of a watch as texts.
type feed struct {
	s      *story
	events chan string
	last   atomic.Pointer[time.Time] // when the last event came
}

func (s *story) newFeed() *feed { return &feed{s: s, events: make(chan string, 10_000)} }

func (f *feed) add(event string) {
	f.last.Store(new(time.Now()))
	f.events <- event
}

// news returns the events that have come since the last call, or come in the next moment.
func (f *feed) news() (got []string) {
	for time.Sleep(50 * time.Millisecond); len(f.events) > 0; {
		got = append(got, <-f.events)
	}
	return got
}

// told checks the news. Without arguments, there must be none.
func (f *feed) told(want ...string) {
	f.s.t.Helper()
	require.Equal(f.s.t, want, f.news())
}

// toldAfter waits for news, which must come within a second after a TTL that has begun at since.
func (f *feed) toldAfter(since time.Time, ttl time.Duration, want ...string) {
	f.s.t.Helper()
	time.Sleep(time.Until(since.Add(ttl + time.Second)))
	f.told(want...)
	require.GreaterOrEqual(f.s.t, f.last.Load().Sub(since), ttl)
}

// follow watches the keys with a prefix from now on.
func (s *story) follow(k *clientv3.Client, prefix string) *feed {
	f, from := s.newFeed(), s.get(k, "any").Header.Revision+1
	s.meanwhile(func(ctx context.Context) {
		for r := range k.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(from),
			clientv3.WithPrevKV()) {
			for _, e := range r.Events {
				text := fmt.Sprintf("%v %s=%s", e.Type, e.Kv.Key, e.Kv.Value)
				if e.PrevKv != nil {
					text += " was " + string(e.PrevKv.Value)
				}
				f.add(text)
			}
		}
	})
	return f
}

// load starts a watcher and two workers that know all first voters, and a worker for each of the
// given members, which has the member's name.
func (s *story) load(cfg workload.Config, own ...*virtual.Member) *workload.Load {
	if cfg.Think == 0 {
		cfg.Think = 50 * time.Millisecond
	}
	l := startLoad(s.t, cfg)
	l.AddWatcher(workload.Etcd(s.k))
	l.Add("etcd", workload.Etcd(s.k))
	l.Add("cairn", workload.Cairn(s.Cairn(s.URLs()[:s.Voters]...)))
	for _, m := range own {
		l.Add(m.Name, workload.Etcd(s.at(m)))
	}
	l.GoesOn(5)
	return l
}

// finish checks a load, and compares the members.
func (s *story) finish(l *workload.Load) {
	s.t.Helper()
	l.GoesOn(5)
	l.Finish(workload.Etcd(s.at(s.Leader())))
	s.agree()
}

// startLoad returns a load that fails if its writes, readers or watchers stand still for 45 s.
func startLoad(t testing.TB, cfg workload.Config) *workload.Load {
	cfg.Within = 45 * time.Second
	return workload.Start(t, cfg)
}
