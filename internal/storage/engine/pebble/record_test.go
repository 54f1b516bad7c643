package pebble

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// noisyValue returns the value of record i. It does not compress, so it has its size in a table.
func noisyValue(i, size int) []byte {
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8), byte(i >> 16)}).Read(value)
	return value
}

// spread is the distance of the records that one table of belowDeletions deletes.
const spread = 8

// belowDeletions returns an engine with n records, and tables of deletions that cover all of them.
// The multiples of spread are not deleted.
func belowDeletions(t testing.TB, n, size, tables int) *Engine {
	e, err := Open(vfs.OS(), t.TempDir(), Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	require.NoError(t, e.Import(engine.Key, func(add func(key, value []byte) error) (err error) {
		for i := 0; i < n && err == nil; i++ {
			err = add(recordKey(i), noisyValue(i, size))
		}
		return err
	}))
	for table := range tables {
		b := e.NewBatch()
		for i := table + 1; i < n; i += spread {
			b.Delete(engine.Key, recordKey(i))
		}
		require.NoError(t, e.Commit(b))
		require.NoError(t, e.Flush())
		e.defragmenter.wg.Wait()
	}
	return e
}

func TestRecordSkipsTablesOfDeletions(t *testing.T) {
	const records, reads = 8000, 8000 / spread
	e := belowDeletions(t, records, 2000, 6)
	for !e.cacheSizer.isWhole() { // rare reads use no iterator
		e.cacheSizer.noteRead()
	}
	blocks := func() int {
		cache := e.db.Metrics().BlockCache
		return int(cache.Hits + cache.Misses)
	}
	before := blocks()
	for i := 0; i < records; i += spread {
		value, ok, err := e.Record(recordKey(i))
		require.NoError(t, err)
		require.True(t, ok)
		require.Equal(t, noisyValue(i, 2000), value)
	}
	require.Equal(t, 2, (blocks()-before)/reads, "one block of the index, and one with records")

	before = blocks()
	_, _, err := e.Get(engine.Key, recordKey(spread))
	require.NoError(t, err)
	require.Greater(t, blocks()-before, 6, "the tables of deletions are still there")
}

func BenchmarkRecord(b *testing.B) {
	const records = 500_000
	for _, tables := range []int{0, 6} {
		e := belowDeletions(b, records, 1000, tables)
		run := func(name string, read func([]byte) ([]byte, bool, error)) {
			b.Run(fmt.Sprint(name, " below ", tables), func(b *testing.B) {
				for b.Loop() {
					if _, ok, err := read(recordKey(rand.IntN(records/spread) * spread)); !ok {
						b.Fatal("a record is missing: ", err)
					}
				}
			})
		}
		run("Record", e.Record)
		run("Get", func(key []byte) ([]byte, bool, error) { return e.Get(engine.Key, key) })
	}
}
