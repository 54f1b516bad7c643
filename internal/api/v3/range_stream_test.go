package v3

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Streams and lists in pages need little memory, whatever their clients ask for or leave unread.
func TestPagesOfEvictedValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eng := mem.New()
		store, err := mvcc.Options{Memory: 8 << 20}.Open(eng, nil)
		require.NoError(t, err)
		var view atomic.Pointer[mvcc.View]
		newest := func() mvcc.View { return *view.Load() }
		fill := func() {
			b := eng.NewBatch()
			for n := range 40 {
				store.Put(b, fmt.Append(nil, n), make([]byte, 1<<19), 0)
			}
			store.End()
			require.NoError(t, eng.Commit(b))
			store.FreeMemory(0)
			view.Store(new(store.View()))
		}
		fill()
		q := wire.RangeRequest{Key: []byte{0}, End: []byte{0}, Limit: 1000}
		s := newTestServer(t, newMember(t), func(*Config) {}).interceptor.service
		pages, err := s.pagesOfAll(t.Context(), newest(), &q)
		require.NoError(t, err)
		held := holdPages(newest(), pages, newest, nil)
		const pageBytes = 4 << 20
		defer held.release()
		res, err := pageOf(newest(), new(q), pageBytes)
		require.NoError(t, err)
		require.True(t, res.More)
		pins := &pinnedViews{newest: newest}
		pins.keep(newest())

		done := held.awaitClient()
		time.Sleep(2 * graceToRead)
		done()
		res, _, err = held.next(1000)
		require.NoError(t, err, "its view costs nothing yet")
		require.Len(t, res.KVs, pageBytes>>19)

		fill()
		time.Sleep(2 * graceToRead)
		_, _, err = held.next(1)
		require.NoError(t, err, "it has waited in a queue of the member")

		defer held.awaitClient()()
		time.Sleep(2 * graceToRead)
		_, _, err = held.next(1000)
		require.Equal(t, errStalled, err)
		synctest.Wait()
		require.Empty(t, pins.views)
	})
}

func TestStreamKeepsNoSortedValues(t *testing.T) {
	b, s := withLargeValues(t, 8<<20)
	all, err := s.keysOf(t.Context(), b.KV(), wire.RangeRequest{Key: []byte("a"), End: []byte("b"),
		Target: wire.SortByValue, Order: wire.SortDescend, Limit: 2})
	require.NoError(t, err)
	require.Equal(t, "a0", all.KVs[0].Key())
	for _, kv := range all.KVs[:cap(all.KVs)] {
		require.Less(t, len(kv), 100)
	}
}

func TestOnlyTheClientsPauseCostsAStreamItsList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newMember(t)
		var freed atomic.Bool
		pages := func(int) (mvcc.Result, bool, error) { return mvcc.Result{}, false, nil }
		held := holdPages(b.KV(), pages, b.KV, func() { freed.Store(true) })
		defer held.release()
		for range 3 {
			time.Sleep(2 * graceToRead) // in the queue
			done := held.awaitClient()
			time.Sleep(graceToRead - time.Second)
			done()
		}
		require.False(t, freed.Load())
		defer held.awaitClient()()
		time.Sleep(graceToRead + time.Second)
		require.True(t, freed.Load())
	})
}
