package watch

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func readAll(
	t *testing.T, h *history, v mvcc.View, r wire.Range, from, to int64, prev bool,
) (out []wire.Change) {
	for from <= to {
		next, err := h.read(v, r, from, to, prev, func(c wire.Change) bool {
			out = append(out, c)
			return true
		})
		require.NoError(t, err)
		require.Greater(t, next, from)
		require.LessOrEqual(t, next, to+1)
		from = next
	}
	return out
}

// A revision can have millions of changes. No page keeps them, and readers get each one once.
func TestLargeRevisionIsInNoPage(t *testing.T) {
	k := newKeyspace(t)
	const keys = maxPageBytes / 1000
	k.put("key before", "")
	k.tx(func(b engine.Batch) {
		for i := range keys {
			k.store.Put(b, fmt.Append(nil, "key", i), make([]byte, 1000), 0)
		}
	})
	k.put("key after", "")
	h, v := k.hub.history, k.KV()
	h.count(sharedFrom)
	got := readAll(t, h, v, wire.Prefix("key"), 2, v.Rev(), false)
	require.Len(t, got, keys+2)
	require.True(t, slices.Equal(k.all, got))
	require.Len(t, h.pages, 3)
	require.True(t, h.pages[1].large, "the next stream does not try again")
	for _, p := range h.pages {
		require.Less(t, p.bytes, 1000)
		require.Less(t, cap(p.changes), 10)
	}
}

func TestLongReadsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyspace(t)
		k.tx(func(b engine.Batch) {
			for i := range longRead {
				k.store.Put(b, fmt.Append(nil, i), nil, 0)
			}
		})
		h := newHistory(2)
		h.longReads = make(chan struct{}, 1)
		h.longReads <- struct{}{} // another stream
		require.Len(t, readAll(t, h, k.KV(), wire.Prefix("1"), 2, 2, false), 7495, "a short read")
		var done atomic.Bool
		go func() {
			readAll(t, h, k.KV(), wire.Range{}, 2, 2, false)
			done.Store(true)
		}()
		synctest.Wait()
		require.False(t, done.Load())
		<-h.longReads
		synctest.Wait()
		require.True(t, done.Load())
		require.Empty(t, h.longReads)
	})
}

func TestReadsKeepWithinTheProcessors(t *testing.T) {
	for _, c := range []struct {
		processors int
		changes    int
		want       int64
	}{{8, 1, 8}, {8, longRead, 4}, {1, 1, 1}, {1, longRead, 1}} {
		synctest.Test(t, func(t *testing.T) {
			h, disk := newHistory(c.processors), make(chan struct{})
			defer close(disk)
			var reading atomic.Int64
			for range 20 {
				go h.inTurns(func(wire.Change) bool { return true },
					func(fn func(wire.Change) bool) {
						for range c.changes {
							fn(wire.Change{})
						}
						reading.Add(1)
						<-disk
					})
			}
			synctest.Wait()
			require.Equal(t, c.want, reading.Load(), "%+v", c)
		})
	}
}

func TestPageEndsNearWhatItsFirstReaderTakes(t *testing.T) {
	k := newKeyspace(t)
	k.tx(func(b engine.Batch) {
		for i := range 4000 {
			k.store.Put(b, fmt.Append(nil, "key", i), make([]byte, 1000), 0)
			k.store.End()
		}
	})
	h, v := k.hub.history, k.KV()
	h.count(sharedFrom)
	_, err := h.page(v, wire.Prefix("other"), 2)
	require.NoError(t, err)
	p := &h.pages[0]
	next, err := h.read(v, wire.Prefix("key"), 2, v.Rev(), false,
		func(wire.Change) bool { return true })
	require.NoError(t, err)
	require.Less(t, next, p.next)

	// A page is not much larger than what its first reader takes.
	h.pages = nil
	own, err := h.page(v, wire.Prefix("key"), 2)
	require.NoError(t, err)
	require.LessOrEqual(t, own.next, next)
}

// A watcher that is behind reads history only up to the last change of its range.
func TestWatcherSkipsRevisionsAfterItsLastChange(t *testing.T) {
	k := newKeyspace(t)
	write := func(prefix string, n int) {
		for i := range n {
			k.put(fmt.Sprint(prefix, i), "")
		}
	}
	var got []*pb.WatchResponse
	s := k.hub.NewStream(Config{Term: func() uint64 { return 1 }, Send: func(f *wire.Frame) error {
		got = append(got, &pb.WatchResponse{})
		return proto.Unmarshal(slices.Concat(f.Bufs...), got[len(got)-1])
	}})
	write("mine", catchUpRevs+10)
	require.True(t, k.KV().ScansHistory(wire.Prefix("mine")))
	s.Create(Create{Range: wire.Prefix("mine"), StartRevision: 1})
	write("other", 10)
	k.put("mine", "the last change")
	write("other", 5*catchUpRevs)
	for _, want := range []bool{true, false} {
		more, err := s.Round()
		require.NoError(t, err)
		require.Equal(t, want, more)
	}
	require.Len(t, got, 3)
	require.Len(t, got[2].Events, 11)
	require.Equal(t, "the last change", string(got[2].Events[10].Kv.Value))
	require.Equal(t, k.hub.Rev(), got[2].Header.Revision)

	// A snapshot may bring changes that were not published.
	k.unseen(func(b engine.Batch) { k.store.Put(b, []byte("mine"), []byte("unseen"), 0) })
	k.hub.Jump(k.store.Rev())
	_, err := s.Round()
	require.NoError(t, err)
	require.Len(t, got, 4)
	require.Equal(t, "unseen", string(got[3].Events[0].Kv.Value))
}

// A repair replaces the state by one with the same revision. Its history may have changes that the
// damaged state has not published.
func TestWatcherReadsTheHistoryOfARepair(t *testing.T) {
	k := newKeyspace(t)
	k.put("other", "")
	var got pb.WatchResponse
	s := k.hub.NewStream(Config{Term: func() uint64 { return 1 }, Send: func(f *wire.Frame) error {
		return proto.Unmarshal(slices.Concat(f.Bufs...), &got)
	}})
	s.Create(Create{Range: wire.Prefix("mine"), StartRevision: 1})
	k.unseen(func(b engine.Batch) { k.store.Put(b, []byte("mine"), []byte("repaired"), 0) })
	k.hub.Publish(k.store.Rev(), nil)
	k.hub.Jump(k.store.Rev())
	_, err := s.Round()
	require.NoError(t, err)
	require.Len(t, got.Events, 1)
}
