package mvcc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// About 250 values of valueOf fit into testRecent.
const testRecent = 128 << 10

func newUsed(t *testing.T, keys int) *counted {
	c := newCounted(t, Options{Memory: 4 << 20, Recent: testRecent, BusyReads: 100})
	c.put(0, keys)
	return c
}

// warmAll runs the warming that is due.
func warmAll(t testing.TB, s *Store) {
	w := s.TakeWarming()
	require.NotNil(t, w)
	for room := true; room && !w.Done(); {
		values, err := w.Read(s.View(), 100)
		require.NoError(t, err)
		room = s.Warm(values)
	}
}

// pass lets some ticks pass, in which the writer does all of its work.
func (c *counted) pass(ticks int) {
	for range ticks {
		c.store.Tick()
		for c.store.Returning() {
			c.store.Return(10)
		}
		for c.store.OverBudget() || c.store.Sparse() {
			c.store.FreeMemory(10)
		}
	}
}

func (c *counted) valueBytes() int64 { return c.store.View().Memory().Values }

func TestValuesThatNobodyReadsLeave(t *testing.T) {
	c := newUsed(t, 2000)
	require.InDelta(t, testRecent, c.valueBytes(), testRecent/10)
	require.Zero(t, c.get(1800, 2000))
	require.Equal(t, 1700, c.get(0, 1700))
}

func TestAValueThatWasReadComesBack(t *testing.T) {
	c := newUsed(t, 2000)
	require.Equal(t, 100, c.get(0, 100))
	c.pass(1)
	require.Zero(t, c.get(0, 100))
}

func TestOneScanKeepsLittle(t *testing.T) {
	c := newUsed(t, 2000)
	c.get(0, 2000)
	c.pass(1)
	require.LessOrEqual(t, c.valueBytes(), int64(testRecent))
	require.Zero(t, c.get(1900, 2000), "the newest values have stayed")
}

func TestHotValuesStayUntilNobodyReadsThem(t *testing.T) {
	c := newUsed(t, 2000)
	for range 2 {
		c.get(0, 800)
		c.pass(1)
	}
	for range 5 {
		c.put(0, 10) // a new value is as hot as the old one
		c.put(1000, 2000)
		c.pass(hotTicks - 2)
		require.Zero(t, c.get(0, 800))
	}

	for range 3 { // every other key stays in use
		for n := 0; n < 800; n += 2 {
			require.Zero(t, c.get(n, n+1))
		}
		c.pass(hotTicks - 1)
	}
	require.Equal(t, 400, c.get(0, 800))

	c.pass(2 * hotTicks)
	require.LessOrEqual(t, c.valueBytes(), int64(testRecent))
}

func TestRareReadsMakeNoKeyHot(t *testing.T) {
	c := newUsed(t, 2000)
	for range 4 {
		c.get(0, 1000)
		c.pass(hotTicks)
		require.Zero(t, c.store.records.bytes[hot])
	}
}

func TestReadsThatFailOrAreUnnoticedMakeNoKeyHot(t *testing.T) {
	c := newUsed(t, 2000)
	q := &wire.RangeRequest{Key: keyOf(0), End: keyOf(1000)}
	for range 3 {
		_, err := c.store.View().Within(&Allowance{Bytes: 1}).Range(q)
		require.Equal(t, ErrAllowance, err)
		_, err = c.store.View().Unnoticed().Range(q)
		require.NoError(t, err)
	}
	require.False(t, c.store.Returning())
	c.get(0, 1000)
	c.pass(1)
	require.Zero(t, c.store.records.bytes[hot])
}

func TestShortValuesStay(t *testing.T) {
	c := newCounted(t, Options{Memory: 64 << 20, Recent: 1 << 20})
	c.commit(func(b engine.Batch) { c.store.Put(b, []byte("short"), make([]byte, 200), 0) })
	c.put(0, 3000)
	c.pass(3 * hotTicks)
	require.Equal(t, 1, c.get(0, 1))
	require.Zero(t, evictedOf(wire.KV(c.store.Get([]byte("short")))))
}

func TestFrequentSearchesBringAllValuesBackForAWhile(t *testing.T) {
	c := newUsed(t, 2000)
	woken := 0
	c.store.WakeWith(func() { woken++ })
	search := func(from, to int) {
		for n := from; n < to; n++ {
			require.Equal(t, 1, c.get(n, n+1))
		}
	}
	search(0, 99)
	c.pass(1)
	search(100, 199)
	require.Nil(t, c.store.TakeWarming())
	require.Zero(t, woken)

	search(200, 201)
	require.Equal(t, 1, woken)
	warmAll(t, c.store)
	require.Nil(t, c.store.TakeWarming())
	c.pass(hotTicks - 1)
	require.Zero(t, c.get(0, 2000))
	c.pass(2 * hotTicks)
	require.LessOrEqual(t, c.valueBytes(), int64(testRecent))
}

func TestHotValuesKeepToTheBudget(t *testing.T) {
	const keys, budget = 12_000, 4 << 20
	c := newUsed(t, keys)
	cold := 0
	for range 4 {
		cold = 0
		for n := 0; n < keys; n += 200 {
			cold += c.get(n, n+200)
			c.store.Return(200)
			c.put(n, n+5)
			m := c.store.View().Memory()
			require.Less(t, m.Index+m.Values, int64(budget+budget/20))
		}
	}
	require.Less(t, cold, keys*2/3, "most of the budget has values that are read")
}

func TestAnOfferOfAChangedKeyIsDropped(t *testing.T) {
	for name, change := range map[string]func(*Store, engine.Batch){
		"put":    func(s *Store, b engine.Batch) { s.Put(b, keyOf(0), valueOf(7), 0) },
		"delete": func(s *Store, b engine.Batch) { s.Delete(b, wire.One("00000")) },
	} {
		c := newUsed(t, 500)
		require.Equal(t, 1, c.get(0, 1))
		c.commit(func(b engine.Batch) { change(c.store, b) })
		want := c.store.Get(keyOf(0)).Meta()
		c.put(1, 500) // evicts the new value
		c.pass(1)
		require.Equal(t, want, c.store.Get(keyOf(0)).Meta(), name)
	}
}

func TestAKeyWhosePreviousValuesAreWatchedStays(t *testing.T) {
	c := newUsed(t, 500)
	change := func() (evicted bool) {
		b := c.NewBatch()
		c.store.Put(b, keyOf(0), valueOf(0), 0)
		c.store.End()
		require.NoError(t, c.Commit(b))
		changes := c.store.TakeChanges()
		c.store.View().NotePrevious(&changes[0])
		c.put(1, 500)
		c.pass(5)
		return changes[0].PrevEvicted > 0
	}
	require.True(t, change())
	require.True(t, change())
	for range 2 * hotTicks / 5 {
		require.False(t, change())
	}
}

func TestAStartReadsOnlyTheRecentValues(t *testing.T) {
	c := newUsed(t, 2000)
	c.save()
	c.open()
	c.reads = 0
	warmAll(t, c.store)
	require.Less(t, c.reads, 300)
	require.Zero(t, c.get(1800, 2000))
}
