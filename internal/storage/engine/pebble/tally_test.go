package pebble

import (
	"crypto/rand"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// The records of the first half compress to a fifth, and the others not at all. So the stored bytes
// of the deleted records depend on their place.
func TestATallyWeighsWithoutReadingRecords(t *testing.T) {
	const records, size = 2000, 4000
	for name, c := range map[string]struct {
		deleted func(n int) bool
		live    float64
	}{
		"the compressed half": {func(n int) bool { return n < records/2 }, 0.8},
		"the other half":      {func(n int) bool { return n >= records/2 }, 0.2},
		"three of four":       {func(n int) bool { return n%4 > 0 }, 0.25},
		"none":                {func(int) bool { return false }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			e, err := Open(vfstest.NewMemory(), "/db", Options{})
			require.NoError(t, err)
			defer func() { require.NoError(t, e.Close()) }()
			tally, deletions := new(engine.Tally), e.NewBatch()
			for n := range records {
				value := make([]byte, size)
				_, _ = rand.Read(value)
				if n < records/2 {
					clear(value[size/5:])
				}
				b := e.NewBatch()
				b.Set(engine.Key, recordKey(n), value)
				require.NoError(t, e.Commit(b))
				if n%200 == 199 {
					require.NoError(t, e.Flush())
				}
				tally.Add(recordKey(n), value, !c.deleted(n))
				if c.deleted(n) {
					deletions.Delete(engine.Key, recordKey(n))
				}
			}
			defer e.HoldDefragmenter(t)() // a merge would read records
			before := e.Size().InUse
			require.NoError(t, e.Commit(deletions))
			e.UseTally(tally)
			require.NoError(t, e.Weigh(t.Context()))
			require.InDelta(t, c.live, float64(e.Size().InUse)/float64(before), 0.04)
			require.Less(t, e.cache.Metrics().Size, int64(size*records/20), "blocks that were read")
		})
	}
}

func TestAWeighingAfterAMergeReadsNoRecords(t *testing.T) {
	e, err := Open(vfstest.NewMemory(), "/db", Options{})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	change(t, e, 0, 500)
	change(t, e, 0, 0, numbers(100, 100)...)
	e.UseTally(&engine.Tally{Parts: []engine.TallyPart{{Last: recordKey(499)}}}) // far too low
	require.NoError(t, e.Weigh(t.Context()))
	require.NoError(t, e.Defragment(t.Context()))
	require.InDelta(t, 400, e.Size().InUse/recordSize, 4)
	require.Less(t, e.cache.Metrics().Size, int64(40*recordSize), "blocks that were read")
}

// Pebble's share of a key is a large part of a small record.
func TestATallyOfSmallRecordsServesOneWeighing(t *testing.T) {
	const records = 10_000
	e, err := Open(vfstest.NewMemory(), "/db", Options{})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	defer e.HoldDefragmenter(t)()
	tally, b, value := new(engine.Tally), e.NewBatch(), make([]byte, 20)
	for n := range records {
		_, _ = rand.Read(value)
		b.Set(engine.Key, recordKey(n), value)
		tally.Add(recordKey(n), value, true)
	}
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Flush())
	before := e.Size().InUse
	e.UseTally(tally)
	require.NoError(t, e.Weigh(t.Context()))
	require.InEpsilon(t, before, e.Size().InUse, 0.02)

	b = e.NewBatch()
	for n := range records {
		b.Delete(engine.Key, recordKey(n))
	}
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Weigh(t.Context()))
	require.Less(t, e.Size().InUse, before/10)
}
