package watch

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/testtime"
)

// keyspace is a store with its hub.
type keyspace struct {
	t     *testing.T
	eng   engine.Engine
	store *mvcc.Store
	hub   *Hub

	mu   sync.Mutex
	view mvcc.View
	all  []wire.Change // all changes so far
}

func (k *keyspace) KV() mvcc.View {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.view
}

func newKeyspace(t *testing.T) *keyspace {
	eng := mem.New()
	store, err := mvcc.Options{LargeDeletion: 3}.Open(eng, nil)
	require.NoError(t, err)
	k := &keyspace{t: t, eng: eng, store: store, view: store.View()}
	k.hub = NewHub(k, 1, 2)
	return k
}

// tx executes one transaction and publishes it, unless hold is set.
func (k *keyspace) tx(f func(b engine.Batch)) {
	b := k.eng.NewBatch()
	f(b)
	k.store.End()
	require.NoError(k.t, k.eng.Commit(b))
	changes := k.store.TakeChanges()
	k.mu.Lock()
	k.view = k.store.View()
	for _, c := range changes {
		if c.Many != nil {
			k.all = slices.AppendSeq(k.all, c.Many.Changes)
		} else {
			k.all = append(k.all, c)
		}
	}
	k.mu.Unlock()
	k.hub.Publish(k.store.Rev(), changes)
}

func (k *keyspace) put(key, value string) {
	k.tx(func(b engine.Batch) { k.store.Put(b, []byte(key), []byte(value), 0) })
}

func (k *keyspace) delete(r wire.Range) {
	k.tx(func(b engine.Batch) { k.store.Delete(b, r) })
}

// client receives the responses of a stream.
type client struct {
	t      *testing.T
	stream *Stream
	cancel context.CancelFunc
	done   chan error
	got    chan *pb.WatchResponse
	gate   chan struct{} // closed: responses are received
}

func (k *keyspace) connect(cfg Config) *client {
	ctx, cancel := context.WithCancel(context.Background())
	c := &client{t: k.t, cancel: cancel, done: make(chan error, 1),
		got: make(chan *pb.WatchResponse, 100000), gate: make(chan struct{})}
	close(c.gate)
	cfg.ClusterID, cfg.MemberID = 7, 8
	cfg.Term = func() uint64 { return 3 }
	if cfg.ProgressInterval == 0 {
		cfg.ProgressInterval = time.Hour
	}
	if cfg.FragmentBytes == 0 {
		cfg.FragmentBytes = 1 << 20
	}
	var held []*pb.WatchResponse
	cfg.Send = func(f *wire.Frame) error {
		select {
		case <-c.gate:
		case <-ctx.Done():
			return ctx.Err()
		}
		var b []byte
		for _, x := range f.Bufs {
			b = append(b, x...)
		}
		if len(b) != f.Size {
			return errors.New("frame size is wrong")
		}
		r := &pb.WatchResponse{}
		if err := proto.Unmarshal(b, r); err != nil {
			return err
		}
		held = append(held, r)
		return nil
	}
	cfg.Flush = func() error {
		for ; len(held) > 0; held = held[1:] {
			c.got <- held[0]
		}
		return nil
	}
	c.stream = k.hub.NewStream(cfg)
	go func() { c.done <- c.stream.Run(ctx) }()
	k.t.Cleanup(func() {
		cancel()
		require.ErrorIs(k.t, <-c.done, context.Canceled)
	})
	return c
}

func (c *client) next() *pb.WatchResponse {
	c.t.Helper()
	select {
	case r := <-c.got:
		return r
	case <-time.After(testtime.Limit()):
		c.t.Fatal("no response")
		return nil
	}
}

func (c *client) nothing() {
	c.t.Helper()
	synctest.Wait()
	select {
	case r := <-c.got:
		c.t.Fatalf("unexpected response %v", r)
	case <-time.After(50 * time.Millisecond):
	}
}

func TestCreateCancelAndIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		c := k.connect(Config{})
		c.stream.Create(Create{Range: wire.One("a")})
		r := c.next()
		require.True(t, r.Created)
		require.EqualValues(t, 0, r.WatchId)
		require.EqualValues(t, 1, r.Header.Revision)
		require.EqualValues(t, 7, r.Header.ClusterId)
		c.stream.Create(Create{Range: wire.One("a"), ID: 1})
		require.EqualValues(t, 1, c.next().WatchId)
		c.stream.Create(Create{Range: wire.One("b")}) // skips the ID that the client has chosen
		require.EqualValues(t, 2, c.next().WatchId)
		for _, refused := range []struct {
			create Create
			reason string
		}{
			{Create{Range: wire.One("b"), ID: 2}, ReasonDuplicateID},
			{Create{Range: wire.Range{Lo: "b", Hi: "a"}}, ReasonEmptyRange},
			{Create{Range: wire.One("b"), StartRevision: -1}, wire.ErrCompacted.Error()},
			{Create{Range: wire.One("b"), Refused: "no"}, "no"},
		} {
			c.stream.Create(refused.create)
			r := c.next()
			require.True(t, r.Created && r.Canceled)
			require.EqualValues(t, -1, r.WatchId)
			require.Equal(t, refused.reason, r.CancelReason)
		}
		k.put("a", "1")
		seen := map[int64]bool{}
		for range 2 {
			r := c.next()
			seen[r.WatchId] = true
			require.EqualValues(t, 2, r.Header.Revision)
			require.Len(t, r.Events, 1)
			require.Equal(t, mvccpb.Event_PUT, r.Events[0].Type)
			require.Equal(t, "1", string(r.Events[0].Kv.Value))
		}
		require.Equal(t, map[int64]bool{0: true, 1: true}, seen)
		c.stream.Cancel(0)
		r = c.next()
		require.True(t, r.Canceled)
		require.EqualValues(t, 0, r.WatchId)
		require.Empty(t, r.CancelReason)
		c.stream.Cancel(0)
		c.stream.Cancel(99)
		k.put("a", "2")
		require.EqualValues(t, 1, c.next().WatchId)
		c.nothing()
	})
}

// The number of watchers in a stream is limited. A cancelled watcher makes space for a new one.
func TestStreamsBeyondTheFirstGroupAreWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		var all []*client
		for range 2*wakeAtOnce + 1 {
			c := k.connect(Config{})
			c.stream.Create(Create{Range: wire.One("k")})
			require.True(t, c.next().Created)
			all = append(all, c)
		}
		for _, value := range []string{"1", "2"} {
			synctest.Wait()
			k.put("k", value)
			for _, c := range all {
				require.Equal(t, value, string(c.next().Events[0].Kv.Value))
			}
		}
	})
}

func TestWatchersAreBounded(t *testing.T) {
	k := newKeyspace(t)
	c := k.connect(Config{MaxWatchers: 2})
	for range 2 {
		c.stream.Create(Create{Range: wire.One("a")})
		require.False(t, c.next().Canceled)
	}
	c.stream.Create(Create{Range: wire.One("a")})
	r := c.next()
	require.True(t, r.Created && r.Canceled)
	require.Equal(t, ReasonTooMany, r.CancelReason)
	c.stream.Cancel(0)
	require.True(t, c.next().Canceled)
	c.stream.Create(Create{Range: wire.One("a")})
	require.False(t, c.next().Canceled)
}

func TestPastFutureAndCompacted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		for i := range 10 {
			k.put("a", fmt.Sprint(i)) // revisions 2 to 11
		}
		c := k.connect(Config{})
		c.stream.Create(Create{Range: wire.One("a"), StartRevision: 5, PrevKV: true})
		require.True(t, c.next().Created)
		r := c.next()
		require.Len(t, r.Events, 7)
		require.EqualValues(t, 5, r.Events[0].Kv.ModRevision)
		require.Equal(t, "2", string(r.Events[0].PrevKv.Value))
		require.EqualValues(t, 11, r.Header.Revision)

		c.stream.Create(Create{Range: wire.One("a"), StartRevision: 13, NoDelete: true})
		require.True(t, c.next().Created)
		c.stream.Progress() // dropped, because one watcher begins at a later revision
		c.nothing()
		k.put("a", "r12")
		require.EqualValues(t, 0, c.next().WatchId)
		c.stream.Progress() // still dropped: the next revision is the first one for this watcher
		c.nothing()
		k.put("a", "r13")
		require.EqualValues(t, 1, c.next().WatchId+c.next().WatchId)
		k.delete(wire.One("a"))
		r = c.next()
		require.EqualValues(t, 0, r.WatchId)
		require.Equal(t, mvccpb.Event_DELETE, r.Events[0].Type)
		require.Equal(t, "r13", string(r.Events[0].PrevKv.Value))
		require.EqualValues(t, 14, r.Events[0].Kv.ModRevision)
		require.Zero(t, r.Events[0].Kv.CreateRevision)
		c.stream.Progress()
		r = c.next()
		require.EqualValues(t, -1, r.WatchId)
		require.EqualValues(t, 14, r.Header.Revision)

		k.tx(func(b engine.Batch) { require.NoError(t, k.store.Compact(b, 10)) })
		c.stream.Create(Create{Range: wire.One("a"), StartRevision: 9})
		require.True(t, c.next().Created)
		r = c.next()
		require.True(t, r.Canceled)
		require.EqualValues(t, 10, r.CompactRevision)
		require.EqualValues(t, 0, r.Header.Revision)
		require.Empty(t, r.CancelReason)
		c.stream.Progress() // a dead watcher counts until it is cancelled
		c.nothing()
		c.stream.Cancel(r.WatchId)
		require.True(t, c.next().Canceled)
		c.stream.Progress()
		require.EqualValues(t, -1, c.next().WatchId)
	})
}

// unseen executes one transaction without publishing it, as if it came from another member.
func (k *keyspace) unseen(f func(b engine.Batch)) {
	b := k.eng.NewBatch()
	f(b)
	k.store.End()
	require.NoError(k.t, k.eng.Commit(b))
	k.store.TakeChanges()
	k.mu.Lock()
	k.view = k.store.View()
	k.mu.Unlock()
}

func TestJumpIsReadFromHistory(t *testing.T) {
	synctest.Test(t, testJumpIsReadFromHistory)
}

func testJumpIsReadFromHistory(t *testing.T) {
	k := newKeyspace(t)
	c := k.connect(Config{})
	c.stream.Create(Create{Range: wire.One("a"), PrevKV: true})
	c.stream.Create(Create{Range: wire.One("a"), StartRevision: 5})
	require.True(t, c.next().Created)
	require.True(t, c.next().Created)
	close2 := make(chan struct{})
	c.gate = close2 // responses are not received
	k.put("a", "2")
	for rev := 3; rev <= 6; rev++ {
		k.unseen(func(b engine.Batch) { k.store.Put(b, []byte("a"), []byte(fmt.Sprint(rev)), 0) })
	}
	k.hub.Jump(6)
	k.hub.Jump(6) // no revision in between
	require.EqualValues(t, 6, k.hub.Rev())
	k.put("a", "7")
	close(close2)
	seen := map[int64][]string{}
	for len(seen[0]) < 6 || len(seen[1]) < 3 {
		r := c.next()
		for _, e := range r.Events {
			seen[r.WatchId] = append(seen[r.WatchId], string(e.Kv.Value))
			require.Equal(t, string(e.Kv.Value), fmt.Sprint(e.Kv.ModRevision))
			if r.WatchId == 0 && e.Kv.ModRevision > 2 {
				require.Equal(t, fmt.Sprint(e.Kv.ModRevision-1), string(e.PrevKv.Value))
			}
		}
	}
	require.Equal(t, map[int64][]string{0: {"2", "3", "4", "5", "6", "7"}, 1: {"5", "6", "7"}},
		seen)
	c.stream.Progress()
	require.EqualValues(t, 7, c.next().Header.Revision)
	c.nothing()

	// Changes that the new state no longer has are reported as compacted.
	k.unseen(func(b engine.Batch) { k.store.Put(b, []byte("a"), []byte("8"), 0) })
	k.unseen(func(b engine.Batch) { k.store.Put(b, []byte("a"), []byte("9"), 0) })
	k.unseen(func(b engine.Batch) { require.NoError(t, k.store.Compact(b, 9)) })
	k.unseen(func(b engine.Batch) {
		_, _, err := k.store.Step(b, 100)
		require.NoError(t, err)
	})
	k.hub.Jump(9)
	for range 2 {
		require.EqualValues(t, 9, c.next().CompactRevision)
	}
}

func TestJumpToALowerRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		k.put("a", "2")
		k.hub = NewHub(k, 9, 2) // the revision before the heal
		c := k.connect(Config{})
		c.stream.Create(Create{Range: wire.One("a")})
		require.True(t, c.next().Created)
		k.hub.Jump(2)
		r := c.next()
		require.True(t, r.Canceled)
		require.EqualValues(t, 2, r.CompactRevision)

		c.stream.Create(Create{Range: wire.One("a")})
		require.EqualValues(t, 2, c.next().Header.Revision)
		k.put("a", "3")
		r = c.next()
		require.EqualValues(t, 1, r.WatchId)
		require.EqualValues(t, 3, r.Events[0].Kv.ModRevision)
		c.nothing()
	})
}

func TestProgressNotify(t *testing.T) {
	k := newKeyspace(t)
	c := k.connect(Config{ProgressInterval: 20 * time.Millisecond})
	// The watcher with progress comes last, so that no progress can pass a created response.
	c.stream.Create(Create{Range: wire.One("b")})
	c.stream.Create(Create{Range: wire.One("a"), Progress: true})
	require.True(t, c.next().Created)
	require.True(t, c.next().Created)
	k.put("z", "1")
	for {
		r := c.next()
		require.EqualValues(t, 1, r.WatchId)
		require.Empty(t, r.Events)
		if r.Header.Revision == 2 {
			break
		}
	}
}

func TestFragment(t *testing.T) {
	k := newKeyspace(t)
	c := k.connect(Config{FragmentBytes: 300})
	c.stream.Create(Create{Range: wire.Range{Lo: "a"}, Fragment: true})
	require.True(t, c.next().Created)
	k.tx(func(b engine.Batch) {
		for i := range 20 {
			k.store.Put(b, fmt.Appendf(nil, "k%02d", i), make([]byte, 40), 0)
		}
	})
	n := 0
	for {
		r := c.next()
		require.EqualValues(t, 2, r.Header.Revision)
		require.LessOrEqual(t, proto.Size(r), 400)
		n += len(r.Events)
		if !r.Fragment {
			break
		}
	}
	require.Equal(t, 20, n)
}

// TestEveryChangeOnceInOrder runs random transactions, with streams that are slow, stop, lag, and
// start in the past.
func TestEveryChangeOnceInOrder(t *testing.T) {
	for seed := range uint64(8) {
		test := func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 2))
			k := newKeyspace(t)
			k.hub.entries, k.hub.big = 8, 6
			type want struct {
				c     *client
				r     wire.Range
				start int64
			}
			var wants []map[int64]want
			var clients []*client
			for range 4 {
				c := k.connect(Config{})
				clients = append(clients, c)
				wants = append(wants, map[int64]want{})
				if rng.IntN(2) == 0 {
					c.gate = make(chan struct{})
				}
			}
			key := func() string { return fmt.Sprintf("k%d", rng.IntN(12)) }
			created := make([]int, len(clients))
			for i := range 300 {
				switch rng.IntN(10) {
				case 0:
					n := rng.IntN(len(clients))
					r := wire.One(key())
					if rng.IntN(2) == 0 {
						r = wire.Range{Lo: key()}
					}
					start := int64(0)
					if rng.IntN(2) == 0 {
						start = 1 + rng.Int64N(k.store.Rev()+5)
					}
					id := int64(1000 + i)
					clients[n].stream.Create(Create{Range: r, StartRevision: start, ID: id})
					if start == 0 {
						start = k.store.Rev() + 1
					}
					wants[n][id] = want{clients[n], r, start}
					created[n]++
				case 1:
					k.delete(wire.Range{Lo: key()})
				case 2:
					k.tx(func(b engine.Batch) {
						for range 1 + rng.IntN(9) {
							k.store.Put(b, []byte(key()), []byte("x"), 0)
						}
					})
				default:
					k.put(key(), fmt.Sprint(i))
				}
			}
			for i, c := range clients {
				select {
				case <-c.gate:
				default:
					close(c.gate)
				}
				left := created[i]
				expect := map[int64][]wire.Change{}
				total := 0
				for id, w := range wants[i] {
					for _, ch := range k.all {
						if ch.Rev.Main >= w.start && w.r.Contains(ch.KV.Key()) {
							expect[id] = append(expect[id], ch)
							total++
						}
					}
				}
				known := map[int64]bool{}
				for left > 0 || total > 0 {
					r := c.next()
					if r.Created {
						require.False(t, r.Canceled)
						known[r.WatchId] = true
						left--
						continue
					}
					require.True(t, known[r.WatchId],
						"an event came before its watcher was created")
					require.NotEmpty(t, r.Events)
					for _, e := range r.Events {
						require.NotEmpty(t, expect[r.WatchId], "too many events")
						w := expect[r.WatchId][0]
						require.Equal(t, w.KV.Key(), string(e.Kv.Key))
						require.Equal(t, w.Rev.Main, e.Kv.ModRevision)
						require.Equal(t, w.Deleted(), e.Type == mvccpb.Event_DELETE)
						require.GreaterOrEqual(t, r.Header.Revision, e.Kv.ModRevision)
						expect[r.WatchId] = expect[r.WatchId][1:]
						total--
					}
					if rest := expect[r.WatchId]; len(rest) > 0 {
						require.Greater(t, rest[0].Rev.Main,
							r.Events[len(r.Events)-1].Kv.ModRevision, "a revision was divided")
					}
				}
				c.nothing()
			}
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, test) })
	}
}

func TestRangeIndex(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 9))
	var x rangeIndex
	var all []*sub
	for range 2000 {
		if len(all) > 0 && rng.IntN(3) == 0 {
			i := rng.IntN(len(all))
			x.remove(all[i])
			all = append(all[:i], all[i+1:]...)
		} else {
			s := &sub{r: wire.Range{Lo: fmt.Sprintf("%02d", rng.IntN(50)),
				Hi: fmt.Sprintf("%02d", rng.IntN(60))}}
			if rng.IntN(8) == 0 {
				s.r.Hi = ""
			}
			if s.r.Empty() {
				continue
			}
			x.add(s)
			all = append(all, s)
		}
		key := fmt.Sprintf("%02d", rng.IntN(70))
		want := map[*sub]bool{}
		for _, s := range all {
			if s.r.Contains(key) {
				want[s] = true
			}
		}
		got := map[*sub]bool{}
		x.each(key, func(s *sub) {
			require.False(t, got[s])
			got[s] = true
		})
		require.Equal(t, want, got)

		r := wire.Range{Lo: key, Hi: []string{"", key + "x", key[:1] + "x"}[rng.IntN(3)]}
		clear(got)
		x.eachOverlapping(r, func(s *sub) { got[s] = true })
		for _, s := range all {
			require.True(t, s.r.Overlaps(r) == got[s])
		}
	}
}

func (n *rangeNode) height() int {
	if n == nil {
		return 0
	}
	return 1 + max(n.left.height(), n.right.height())
}

func TestRangeIndexStaysBalanced(t *testing.T) {
	for _, step := range []int{1, -1} {
		var x rangeIndex
		subs := make([]sub, 10_000)
		for i := range subs {
			subs[i].r.Lo = fmt.Sprint(50_000 + step*i)
			x.add(&subs[i])
		}
		for i := range subs {
			if i%1000 == 0 {
				require.Less(t, x.root.height(), 100)
			}
			x.remove(&subs[i*7%len(subs)])
		}
		require.True(t, x.empty())
	}
}

// A large deletion reaches watchers of single keys, whether there are more of them than keys or
// fewer.
func TestLargeDeletion(t *testing.T) {
	for _, others := range []int{0, 10} {
		k := newKeyspace(t)
		for _, key := range []string{"a", "b", "c", "d"} {
			k.put(key, "old")
		}
		c := k.connect(Config{})
		for i := range others {
			c.stream.Create(Create{Range: wire.One(fmt.Sprint("z", i))})
			c.next()
		}
		c.stream.Create(Create{Range: wire.One("c"), PrevKV: true})
		c.next()
		k.delete(wire.Range{Lo: "a", Hi: "e"})
		events := c.next().Events
		require.Len(t, events, 1)
		require.Equal(t, "DELETE c old",
			fmt.Sprintf("%v %s %s", events[0].Type, events[0].Kv.Key, events[0].PrevKv.Value))
	}
}

// A record of the keyspace keeps its whole slab in memory.
func TestAStalledStreamQueuesCopies(t *testing.T) {
	k := newKeyspace(t)
	var streams [3]*Stream // only the first one reads
	for i := range streams {
		streams[i] = k.hub.NewStream(Config{})
		k.hub.subscribe(&sub{stream: streams[i], r: wire.One("k")})
	}
	same := func(a, b wire.KV) bool { return a != "" && &a.Bytes()[0] == &b.Bytes()[0] }
	for i := range 2 * copyAfter {
		k.put("k", "v")
		streams[0].take()
		require.True(t, same(k.all[i].KV, streams[0].taken[0].ev.change.KV))
		queued := streams[1].queue[i].ev
		require.Same(t, queued, streams[2].queue[i].ev)
		require.Equal(t, k.all[i], queued.change)
		require.Equal(t, i < copyAfter,
			same(k.all[i].KV, queued.change.KV) || same(k.all[i].Prev, queued.change.Prev))
	}
}

// Another watcher of the stream gets a new event while each of its responses is sent.
func TestProgressBesideABusyWatcher(t *testing.T) {
	k := newKeyspace(t)
	var last pb.WatchResponse
	s := k.hub.NewStream(Config{Term: func() uint64 { return 3 }, FragmentBytes: 1 << 20,
		Flush: func() error { return nil },
		Send: func(f *wire.Frame) error {
			k.put("busy", "")
			return proto.Unmarshal(f.AppendTo(nil), &last)
		}})
	s.Create(Create{Range: wire.One("busy")})
	s.Create(Create{Range: wire.One("quiet"), Progress: true})
	for range 3 {
		rev := k.store.Rev()
		require.NoError(t, s.tick())
		require.Equal(t, []int64{1, rev}, []int64{last.WatchId, last.Header.Revision})
		require.False(t, last.Created)
	}
}
