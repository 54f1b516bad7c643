package mvcc

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// counted is a store on an engine that counts the records which are read.
type counted struct {
	*mem.Engine
	t       testing.TB
	opts    Options
	store   *Store
	reads   int
	lookups int // calls of Record, Records and Scan
}

func newCounted(t testing.TB, opts Options) *counted {
	c := &counted{Engine: mem.New(), t: t, opts: opts}
	c.open()
	return c
}

func (c *counted) Record(key []byte) ([]byte, bool, error) {
	c.lookups++
	c.reads++
	return c.Engine.Record(key)
}

func (c *counted) Records(n int, key func(int) []byte, fn func([]byte) bool) error {
	c.lookups++
	c.reads += n
	return c.Engine.Records(n, key, fn)
}

func (c *counted) Scan(s engine.Space, lo, hi []byte, fn func(k, v []byte) bool) error {
	c.lookups++
	return c.Engine.Scan(s, lo, hi, func(k, v []byte) bool {
		if s == engine.Key {
			c.reads++
		}
		return fn(k, v)
	})
}

// open returns the number of records that it has read.
func (c *counted) open() int {
	var err error
	c.reads = 0
	c.store, err = c.opts.Open(c, nil)
	require.NoError(c.t, err)
	return c.reads
}

func (c *counted) commit(f func(engine.Batch)) {
	b := c.NewBatch()
	f(b)
	c.store.End()
	c.store.EndBatch(b)
	c.store.TakeChanges()
	require.NoError(c.t, c.Commit(b))
	c.store.FreeMemory(10)
}

func keyOf(n int) []byte   { return fmt.Appendf(nil, "%05d", n) }
func valueOf(n int) []byte { return fmt.Appendf(nil, "%0500d", n) }

func (c *counted) put(from, to int) {
	for n := from; n < to; n++ {
		c.commit(func(b engine.Batch) { c.store.Put(b, keyOf(n), valueOf(n), 0) })
	}
}

func (c *counted) save() {
	for done := false; !done; {
		c.commit(func(b engine.Batch) { done = c.store.Save(b, 10) })
	}
}

// get checks some keys, and returns how many of them came from the engine.
func (c *counted) get(from, to int) int {
	c.reads = 0
	res, err := c.store.View().Range(&wire.RangeRequest{Key: keyOf(from), End: keyOf(to)})
	require.NoError(c.t, err)
	require.Len(c.t, res.KVs, to-from)
	for i, kv := range res.KVs {
		require.Equal(c.t, string(valueOf(from+i)), kv.Fields().Value)
	}
	return c.reads
}

func TestStartWithSavedIndex(t *testing.T) {
	for _, tc := range []struct {
		name  string
		then  func(c *counted)
		reads int
	}{
		{"nothing since", func(*counted) {}, 0},
		{"writes since", func(c *counted) { c.put(90, 100) }, 10},
		{"the next save is interrupted", func(c *counted) {
			c.put(0, 5)
			c.commit(func(b engine.Batch) { c.store.Save(b, 1) })
		}, 5},
		{"writes during the save", func(c *counted) {
			c.commit(func(b engine.Batch) { c.store.Save(b, 1) })
			c.put(0, 1)
			c.put(99, 100)
			c.save()
		}, 2},
		{"a compaction beyond it", func(c *counted) {
			c.put(0, 1)
			c.commit(func(b engine.Batch) { require.NoError(t, c.store.Compact(b, c.store.rev)) })
			require.True(t, c.store.SaveDue())
		}, 101},
		{"a chunk is missing", func(c *counted) {
			c.commit(func(b engine.Batch) { b.Delete(engine.Index, c.store.saved.key(1)) })
		}, 100},
		{"a chunk is garbage", func(c *counted) {
			c.commit(func(b engine.Batch) { b.Set(engine.Index, c.store.saved.key(1), keyOf(1)) })
		}, 100},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCounted(t, Options{SaveAfter: 100})
			c.put(0, 100)
			require.True(t, c.store.SaveDue())
			c.save()
			require.False(t, c.store.SaveDue())
			tc.then(c)
			records := c.store.stored
			require.Equal(t, tc.reads, c.open())
			require.Equal(t, records, c.store.stored)
			c.get(0, 100)
		})
	}
}

// A database from elsewhere may claim a compaction whose records are still there.
func TestNoSaveWhileRecordsAreLeftOver(t *testing.T) {
	c := newCounted(t, Options{SaveAfter: 1})
	c.put(0, 100)
	c.put(5, 7)
	c.commit(func(b engine.Batch) {
		b.Set(engine.Meta, metaFinishedCompact,
			wire.AppendRevKey(nil, wire.Rev{Main: c.store.rev}, false))
	})
	require.Equal(t, 102, c.open())
	require.False(t, c.store.SaveDue())
	c.compactAll()
	require.True(t, c.store.SaveDue())
	require.Equal(t, 100, c.open())
}

func TestNewestValuesStayInMemory(t *testing.T) {
	const budget, keys = 2 << 20, 10_000
	c := newCounted(t, Options{Memory: budget})
	check := func() {
		t.Helper()
		m := c.store.View().Memory()
		require.InDelta(t, budget, m.Index+m.Values, budget/10)
		require.Equal(t, 1000, c.get(0, 1000))
		require.Less(t, c.get(keys-1000, keys), 50)
	}
	c.put(0, keys)
	check()
	c.save()
	c.open()
	require.Zero(t, c.store.View().Memory().Values)
	warmAll(t, c.store)
	check()

	c.reads = 0
	all := wire.RangeRequest{Key: keyOf(0), End: keyOf(keys)}
	within := func(n int64, q wire.RangeRequest) error {
		_, err := c.store.View().Within(&Allowance{Bytes: n}).Range(&q)
		return err
	}
	require.Equal(t, ErrTooLarge, within(1<<40, all))
	all.Limit = 10
	require.Equal(t, ErrAllowance, within(4999, all))
	all.Limit, all.KeysOnly = 0, true
	require.NoError(t, within(0, all))
	c.commit(func(b engine.Batch) { c.store.Delete(b, wire.Range{}) })
	require.Zero(t, c.reads, "none of these needs a value")
}

// FuzzSavedIndex opens a store whose saved index has any bytes.
func FuzzSavedIndex(f *testing.F) {
	fill := func(t testing.TB) *counted {
		c := newCounted(t, Options{Memory: 1 << 20})
		c.put(0, 3)
		c.put(1, 2)
		c.commit(func(b engine.Batch) { c.store.Delete(b, wire.One("00002")) })
		c.save()
		c.put(0, 1)
		return c
	}
	c := fill(f)
	chunk, _, _ := c.Get(engine.Index, c.store.saved.key(0))
	f.Add(chunk)
	f.Add(bytes.Replace(chunk, keyOf(0), []byte("0000/"), 1))
	f.Add(bytes.Replace(chunk, keyOf(2), keyOf(3), 1))
	f.Fuzz(func(t *testing.T, chunk []byte) {
		c := fill(t)
		c.commit(func(b engine.Batch) { b.Set(engine.Index, c.store.saved.key(0), chunk) })
		c.openAndUse()
	})
}

func (c *counted) openAndUse() {
	c.open()
	v := c.store.View()
	v.Each(wire.Range{}, func(e Entry) bool {
		require.Equal(c.t, e, v.Get(e.Key()))
		_, _, _ = v.Versions(e.Key(), v.Rev(), 10)
		if kv, err := v.Load(e); err == nil {
			require.Equal(c.t, e.Key(), kv.Key(), "the record of another key")
		}
		return true
	})
	// A valid index can name keys that never existed. So only the keys of these puts are known.
	c.put(0, 3)
	v = c.store.View()
	for n := range 3 {
		kv, err := v.Load(v.Get(string(keyOf(n))))
		require.NoError(c.t, err)
		require.Equal(c.t, string(valueOf(n)), kv.Fields().Value)
	}
}
