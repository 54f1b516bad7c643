package mvcc

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (c *counted) delete(from, to int) {
	c.commit(func(b engine.Batch) { c.store.Delete(b, wire.ParseRange(keyOf(from), keyOf(to))) })
}

// compactAll removes all old records and all tombstones.
func (c *counted) compactAll() {
	c.put(0, 1)
	c.commit(func(b engine.Batch) { require.NoError(c.t, c.store.Compact(b, c.store.rev)) })
	for done := false; !done; {
		var err error
		c.commit(func(b engine.Batch) { _, done, err = c.store.Step(b, 100) })
		require.NoError(c.t, err)
	}
}

func (c *counted) pages() (keys [][]byte) {
	require.NoError(c.t, c.Scan(engine.Index, pagesFrom(0), nil, func(k, _ []byte) bool {
		keys = append(keys, slices.Clone(k))
		return true
	}))
	return keys
}

func TestStartWithJournal(t *testing.T) {
	for _, tc := range []struct {
		name    string
		then    func(c *counted)
		keys    int
		reads   int
		saveDue bool
	}{
		{"writes", func(c *counted) { c.put(90, 110) }, 110, 0, false},
		{"writes around a restart", func(c *counted) {
			c.put(90, 110)
			c.open()
			c.put(100, 120)
		}, 120, 0, false},
		{"a compaction has removed tombstones", func(c *counted) {
			c.delete(95, 100)
			c.compactAll()
		}, 95, 0, true},
		{"the next save is interrupted", func(c *counted) {
			c.put(0, 5)
			c.commit(func(b engine.Batch) { c.store.Save(b, 1) })
		}, 100, 0, false},
		{"a save keeps only the later pages", func(c *counted) {
			c.put(0, 5)
			c.commit(func(b engine.Batch) { c.store.Save(b, 1) })
			c.put(100, 102)
			c.save()
			require.Len(t, c.pages(), 2)
		}, 102, 0, false},
		{"a large deletion leaves a gap", func(c *counted) {
			c.put(0, 5)
			c.delete(80, 100)
			c.put(80, 85)
			require.True(t, c.store.SaveDue())
		}, 85, 20, true},
		{"a compaction beyond a gap", func(c *counted) {
			c.delete(80, 100)
			require.False(t, c.store.SaveOverdue())
			c.compactAll()
			require.True(t, c.store.SaveOverdue())
		}, 80, 80, true},
		{"a compaction by a build without a journal", func(c *counted) {
			c.put(0, 5)
			c.store.opts.JournalFrom = 1000
			c.delete(95, 100)
			c.compactAll()
		}, 95, 95, true},
		{"a page is garbage", func(c *counted) {
			c.put(100, 101)
			c.commit(func(b engine.Batch) { b.Set(engine.Index, c.pages()[0], keyOf(1)) })
		}, 101, 101, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCounted(t, Options{JournalFrom: 50, LargeDeletion: 10})
			c.put(0, 100)
			require.Empty(t, c.pages(), "they are useless without a saved index")
			c.save()
			tc.then(c)
			rev, stored := c.store.Rev(), c.store.stored
			require.Equal(t, tc.reads, c.open())
			require.Equal(t, rev, c.store.Rev())
			require.Equal(t, tc.keys, c.store.View().Keys())
			require.Equal(t, tc.saveDue, c.store.SaveDue())
			c.get(0, tc.keys)
			require.Equal(t, stored, c.store.stored, "no removed version is back")
		})
	}
}

// FuzzJournal opens a store with a page of any bytes.
func FuzzJournal(f *testing.F) {
	fill := func(t testing.TB) *counted {
		c := newCounted(t, Options{Memory: 1 << 20, JournalFrom: 1, partRevisions: 1})
		c.put(0, 3)
		c.save()
		c.commit(func(b engine.Batch) {
			c.store.Delete(b, wire.Range{})
			c.store.End()
			c.store.Put(b, keyOf(1), valueOf(1), 7)
		})
		return c
	}
	c := fill(f)
	key := c.pages()[0]
	page, _, _ := c.Get(engine.Index, key)
	f.Add(key[1:], page)
	const highest = "\x7f\xff\xff\xff\xff\xff\xff\xfe"
	f.Add([]byte(highest+highest), []byte("\x07\x0a\x0500000\x00\x00"))
	f.Fuzz(func(t *testing.T, key, page []byte) {
		c := fill(t)
		c.commit(func(b engine.Batch) {
			b.Set(engine.Index, append([]byte{engine.Journal}, key...), page)
		})
		c.openAndUse()
	})
}
