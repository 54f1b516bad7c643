package mvcc

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Each client that has stopped reading holds the recent values of another moment.
func TestViewsThatAreNotOutdatedHoldLittleTogether(t *testing.T) {
	c := newUsed(t, 500)
	var views []View
	for range 40 {
		views = append(views, c.store.View())
		c.put(0, 500)
	}
	now, held := c.store.View(), int64(0)
	for _, v := range views {
		if !v.Outdated(now) {
			held += v.Memory().Values
		}
	}
	require.Positive(t, held)
	require.LessOrEqual(t, held, now.Memory().Budget/4)
}

func TestARangeFailsIfACompactionHasRemovedOneOfItsValues(t *testing.T) {
	c := newUsed(t, 500)
	old := c.store.View()
	c.put(5, 6)
	c.commit(func(b engine.Batch) { require.NoError(t, c.store.Compact(b, c.store.Rev())) })
	for done := false; !done; {
		c.commit(func(b engine.Batch) { _, done, _ = c.store.Step(b, 100) })
	}
	_, err := old.Range(&wire.RangeRequest{Key: keyOf(0), End: keyOf(10)})
	require.Equal(t, wire.ErrCompacted, err)
}

func TestOffersForAWriterThatIsBehindAreBounded(t *testing.T) {
	c := newUsed(t, 2000)
	for range 5 {
		c.get(0, 1000)
	}
	u := c.store.usage
	require.InDelta(t, u.offerBytes, u.offered.Load(), 1000)
}

// Readers write into the headers of records, and offer values. With -race, this test shows that
// they need no lock for that.
func TestReadersBesideTheWriterGetTheValuesOfTheirViews(t *testing.T) {
	const keys, writes, page = 300, 3000, 20
	eng := mem.New()
	s, err := Options{Memory: 1 << 20, Recent: 16 << 10, BusyReads: 20}.Open(eng, nil)
	require.NoError(t, err)
	var view atomic.Pointer[View]
	commit := func(change func(engine.Batch)) {
		b := eng.NewBatch()
		change(b)
		s.End()
		s.EndBatch(b)
		s.TakeChanges()
		require.NoError(t, eng.Commit(b))
		s.Return(10)
		s.FreeMemory(10)
		view.Store(new(s.View()))
	}
	commit(func(engine.Batch) {})

	turns := make(chan int)
	var readers sync.WaitGroup
	defer readers.Wait()
	defer close(turns)
	for range 3 {
		readers.Go(func() {
			for n := range turns {
				checkValues(t, *view.Load(), n, n+page)
			}
		})
	}

	for i := range writes {
		turns <- i * 7 % (keys / (1 + i/500%3)) // at times, some keys get cold
		commit(func(b engine.Batch) { s.Put(b, keyOf(i*13%keys), valueOf(int(s.Rev())+1), 0) })
		if i%10 == 0 {
			s.Tick()
		}
		if i%100 == 99 {
			commit(func(b engine.Batch) { require.NoError(t, s.Compact(b, s.Rev())) })
		}
		commit(func(b engine.Batch) { _, _, err = s.Step(b, 20) })
		require.NoError(t, err)
		if scan := s.TakeWarming(); scan != nil {
			values, err := scan.Read(s.View(), keys)
			require.NoError(t, err)
			s.Warm(values)
		}
	}
}

// checkValues reads some keys whose values are their revisions, together and one by one.
func checkValues(t *testing.T, v View, from, to int) {
	check := func(err error, records ...wire.KV) {
		if err == wire.ErrCompacted || !assert.NoError(t, err) {
			return
		}
		for _, kv := range records {
			assert.Equal(t, string(valueOf(int(kv.ModRevision()))), kv.Fields().Value)
		}
	}
	q := &wire.RangeRequest{Key: keyOf(from), End: keyOf(to)}
	res, err := v.Range(q)
	check(err, res.KVs...)
	v.Each(wire.ParseRange(keyOf(from), keyOf(from+2)), func(e Entry) bool {
		kv, err := v.Load(e)
		check(err, kv)
		return true
	})
}
