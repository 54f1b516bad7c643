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
	saved, _, err := findSections(c, findSaved(c), 1)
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
	require.Equal(t, 50, c.sorted(), "all but the last chunk of the interrupted save count")
	c.put(0, 100)
	c.save()
	require.Equal(t, 52, c.sorted(), "the later chunks have the new records")
	c.saveChunks(11)
	require.Equal(t, 32, c.sorted(), "both saves together")
	require.Zero(t, c.open())
	c.get(0, 100)
	require.EqualValues(t, 300, c.store.stored)
}

func TestSaveEndsBetweenFrequentCrashes(t *testing.T) {
	c := halfSaved(t)
	for crashes := 0; !c.saveChunks(5); crashes++ {
		require.Less(t, crashes, 10)
		c.put(10*crashes, 10*crashes+1)
		require.Zero(t, c.open())
		require.True(t, c.store.SaveDue())
	}
	require.Less(t, len(c.pages()), 10)
	require.Zero(t, c.open())
	c.get(0, 100)
}

func TestNoSaveIsDueAfterAContinuedOne(t *testing.T) {
	c := halfSaved(t)
	c.opts.SaveAfter = 50
	c.open()
	c.save()
	require.False(t, c.store.SaveDue())
}

// New chunks end at other keys than the old ones. Both together would leave keys out.
func TestContinuedSaveDropsLaterChunks(t *testing.T) {
	c := halfSaved(t)
	c.commit(func(b engine.Batch) { b.Delete(engine.Index, c.store.saving.stampKey(16)) })
	c.open()
	require.EqualValues(t, 15, c.store.saving.chunks)
	for range 10 {
		c.put(30, 32)
	}
	c.saveChunks(2)
	c.opts.partChunks = 100
	require.Zero(t, c.open())
	c.get(0, 100)
}

func TestStartWithOtherStamps(t *testing.T) {
	for _, tc := range []struct {
		name  string
		stamp []byte // of each chunk of the interrupted save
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
				for n := range c.store.saving.chunks {
					b.Delete(engine.Index, c.store.saved.stampKey(n))
					if b.Delete(engine.Index, c.store.saving.stampKey(n)); tc.stamp != nil {
						b.Set(engine.Index, c.store.saving.stampKey(n), tc.stamp)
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
