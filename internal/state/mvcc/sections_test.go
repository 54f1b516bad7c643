package mvcc

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// saveChunks saves up to n more chunks of two keys.
func (c *counted) saveChunks(n int) (done bool) {
	for ; n > 0 && !done; n-- {
		c.commit(func(b engine.Batch) { done = c.store.Save(b, 1) })
	}
	return done
}

// sorted returns the number of keys for which a start needs records besides the saved index.
func (c *counted) sorted() (keys int) {
	saved, err := findSections(c, findSaved(c), 1)
	require.NoError(c.t, err)
	runs, err := c.store.readBehind(saved)
	require.NoError(c.t, err)
	for m := newMerger(func(record) {}, runs); m.more(); m.next() {
		keys++
	}
	return keys
}

// halfSaved returns a store whose 100 keys were all written again after a complete save. The next
// save has the first 52 of them, in 26 chunks.
func halfSaved(t testing.TB) *counted {
	c := newCounted(t, Options{Memory: 1 << 20, JournalFrom: 1, partChunks: 1})
	c.put(0, 100)
	c.save()
	c.put(0, 100)
	c.saveChunks(26)
	require.Equal(t, string(keyOf(52)), c.store.saving.next)
	return c
}

func TestStartSkipsRecordsThatChunksHave(t *testing.T) {
	c := halfSaved(t)
	require.Equal(t, 100, c.sorted(), "an interrupted save does not count")
	c.put(0, 100)
	c.save()
	require.Equal(t, 52, c.sorted(), "the later chunks have the new records")
	require.Zero(t, c.open())
	c.get(0, 100)
	require.EqualValues(t, 300, c.store.stored)
}

func TestNoSaveIsDueAfterARepeatedOne(t *testing.T) {
	c := halfSaved(t)
	c.opts.SaveAfter = 50
	c.open()
	c.save()
	require.False(t, c.store.SaveDue())
}

func TestStartWithOtherStamps(t *testing.T) {
	for _, tc := range []struct {
		name  string
		stamp []byte // of each chunk
		reads int
	}{
		{"a build without stamps", nil, 0},
		{"garbage", []byte("x"), 0},
		{"before the complete save", revisionKey(5), 200},
		{"in the future", revisionKey(1000), 200},
		{"negative", revisionKey(-1), 200},
		{"the highest number", revisionKey(math.MaxInt64), 200},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := halfSaved(t)
			c.commit(func(b engine.Batch) {
				for n := range c.store.saved.chunks {
					if b.Delete(engine.Index, c.store.saved.stampKey(n)); tc.stamp != nil {
						b.Set(engine.Index, c.store.saved.stampKey(n), tc.stamp)
					}
				}
			})
			require.Equal(t, tc.reads, c.open())
			c.get(0, 100)
			c.save()
			require.Zero(t, c.open())
		})
	}
}

// FuzzInterruptedSave opens a store whose interrupted save has a chunk and a stamp of any bytes.
func FuzzInterruptedSave(f *testing.F) {
	c := halfSaved(f)
	for _, n := range []uint8{0, 7, 25} {
		chunk, _, _ := c.Get(engine.Index, c.store.saving.key(uint32(n)))
		f.Add(n, chunk, revisionKey(c.store.rev))
	}
	f.Fuzz(func(t *testing.T, n uint8, chunk, stamp []byte) {
		c := halfSaved(t)
		c.commit(func(b engine.Batch) {
			b.Set(engine.Index, c.store.saving.key(uint32(n)), chunk)
			b.Set(engine.Index, c.store.saving.stampKey(uint32(n)), stamp)
		})
		c.openAndUse()
		c.save()
		c.openAndUse()
	})
}
