package pebble

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/test/testtime"
)

const podSize = 5000

// readPods reads the records with the given numbers, and returns how many it has found.
func readPods(t *testing.T, e *Engine, numbers ...int) (found int, err error) {
	t.Helper()
	err = e.Records(len(numbers), func(i int) []byte { return recordKey(numbers[i]) },
		func(value []byte) bool {
			assert.Equal(t, noisyValue(numbers[found], podSize), value, numbers[found])
			found++
			return true
		})
	return found, err
}

func requirePods(t *testing.T, e *Engine, numbers ...int) {
	t.Helper()
	found, err := readPods(t, e, numbers...)
	require.NoError(t, err)
	require.Equal(t, len(numbers), found)
}

func writePods(t *testing.T, e *Engine, from, to int) {
	t.Helper()
	b := e.NewBatch()
	for i := from; i < to; i++ {
		b.Set(engine.Key, recordKey(i), noisyValue(i, podSize))
	}
	require.NoError(t, e.Commit(b))
}

func everyNth(step, end int) (numbers []int) {
	for i := 0; i < end; i += step {
		numbers = append(numbers, i)
	}
	return numbers
}

// cachedBlocks counts the blocks that pebble's iterators have asked for.
func cachedBlocks(e *Engine) int64 {
	cache := e.db.Metrics().BlockCache
	return cache.Hits + cache.Misses
}

func TestRecordsInTablesAreReadPastTheCache(t *testing.T) {
	e := belowDeletions(t, 2000, podSize, 3)
	for from := 2000; from < 2400; from += 100 { // tables that the first map lacks
		requirePods(t, e, 0)
		writePods(t, e, from, from+100)
		require.NoError(t, e.Flush())
	}
	e.SettledSize(t)

	before := cachedBlocks(e)
	requirePods(t, e, everyNth(spread, 2400)...)
	requirePods(t, e, 2399)
	alone, _, err := e.Record(recordKey(spread))
	require.NoError(t, err)
	requirePods(t, e, 2398)
	require.Equal(t, noisyValue(spread, podSize), alone, "the value outlasts the buffers")
	require.Equal(t, before, cachedBlocks(e))
	require.Len(t, e.uncached.buffers, 1, "the next read uses the same buffers")
	require.Empty(t, e.catalog.pinned)

	require.NoError(t, e.Close())
	require.Empty(t, e.uncached.buffers, "with cgo, no collection frees them")
}

func TestRecordsGoOnFromTheTablesIntoTheMemTable(t *testing.T) {
	e := openVerified(t, vfstest.NewMemory()).Engine
	writePods(t, e, 0, 50)
	writePods(t, e, 60, 100)
	require.NoError(t, e.Flush())
	writePods(t, e, 100, 120)

	requirePods(t, e, 3, 4, 70, 99, 100, 119)
	tables := e.uncached.tables.Load()
	requirePods(t, e, 110)
	require.Same(t, tables, e.uncached.tables.Load(), "a new map would not have that record")

	found, err := readPods(t, e, 3, 55, 70)
	require.NoError(t, err)
	require.Equal(t, 1, found, "a missing record ends the pass")

	calls := 0
	require.NoError(t, e.Records(120, recordKey, func([]byte) bool { calls++; return calls < 2 }))
	require.Equal(t, 2, calls)
}

func TestADeletionIsNoRecord(t *testing.T) {
	e := openVerified(t, vfstest.NewMemory()).Engine
	writePods(t, e, 0, 10)
	b := e.NewBatch()
	b.Delete(engine.Key, recordKey(5))
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Flush())

	found, err := readPods(t, e, 4, 5)
	require.NoError(t, err)
	require.Equal(t, 1, found)
}

func TestARecordAboveADeletionIsReadPastTheCache(t *testing.T) {
	e := openVerified(t, vfstest.NewMemory()).Engine
	b := e.NewBatch()
	b.Delete(engine.Key, recordKey(0))
	require.NoError(t, e.Commit(b))
	writePods(t, e, 0, 1)
	require.NoError(t, e.Flush())

	require.Equal(t, 1, e.recordsUncached(1, recordKey, func([]byte) bool { return true }))
}

func TestFrequentReadsUseTheCache(t *testing.T) {
	e := belowDeletions(t, 100, podSize, 0)
	for !e.cacheSizer.isWhole() {
		e.cacheSizer.noteRead()
	}
	before := cachedBlocks(e)
	requirePods(t, e, 1)
	require.Greater(t, cachedBlocks(e), before)
}

func TestTheBuffersOfALargeRecordAreNotKept(t *testing.T) {
	e := openVerified(t, vfstest.NewMemory()).Engine
	writePods(t, e, 0, 1)
	b := e.NewBatch()
	b.Set(engine.Key, recordKey(1), make([]byte, 2*largestKept))
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Flush())

	requirePods(t, e, 0) // it shares its block with the large one
	require.Empty(t, e.uncached.buffers)
}

// The servers of the APIs go on after the panic of a call.
func TestAPanicOfTheCallerLeavesNothingOpen(t *testing.T) {
	e := openVerified(t, vfstest.NewMemory()).Engine
	writePods(t, e, 0, 1)
	require.NoError(t, e.Flush())
	writePods(t, e, 1, 2)
	for number := range 2 { // in a table, and in the memtable
		require.PanicsWithValue(t, "a defect", func() {
			_ = e.Records(1, func(int) []byte { return recordKey(number) },
				func([]byte) bool { panic("a defect") })
		})
	}
	require.Empty(t, e.catalog.pinned)
	require.NotPanics(t, func() { require.NoError(t, e.Close()) })
}

func TestRecordsReportADamagedBlock(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	writePods(t, v.Engine, 0, 1)
	require.NoError(t, v.Flush())
	requirePods(t, v.Engine, 0)
	require.True(t, v.flip(v.file(".sst"), 100))

	require.Zero(t, v.recordsUncached(1, recordKey, nil))
	_, known := v.badBlocks.known.Load(blockPlace{v.file(".sst"), 0})
	require.True(t, known, "the iterator must not search the block for a flipped bit again")

	found, err := readPods(t, v.Engine, 0)
	require.Zero(t, found)
	require.ErrorAs(t, err, new(*engine.Damage))
	require.NotNil(t, v.told.Load())
}

func TestATableIsRemovedAfterItsLastReader(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	const path = "db/obsolete"
	require.NoError(t, vfs.WriteFile(v.fs, path, nil))
	first, _ := v.catalog.pin(path)
	second, _ := v.catalog.pin(path)
	require.NoError(t, v.opts.FS.Remove(path))
	first()
	_, err := v.fs.Stat(path)
	require.NoError(t, err)
	second()
	_, err = v.fs.Stat(path)
	require.True(t, vfs.IsNotExist(err), err)
	require.Empty(t, v.catalog.pinned)
}

// replaceTables lets a merge replace the table of the first records. Pebble removes it later.
func replaceTables(t *testing.T, e *Engine) {
	t.Helper()
	b := e.NewBatch()
	b.Delete(engine.Key, recordKey(1))
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Flush())
	require.NoError(t, e.Defragment(t.Context()))
}

func pinsOf(e *Engine, path string) pins { return e.catalog.changePins(path, func(*pins) {}) }

// Otherwise reads that overlap would keep the file for as long as they come.
func TestAReplacedTableGetsNoFurtherReader(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	writePods(t, v.Engine, 0, 3)
	require.NoError(t, v.Flush())
	path := v.file(".sst")

	require.NoError(t, v.Records(1, recordKey, func([]byte) bool {
		replaceTables(t, v.Engine)
		testtime.Until(t, "the removal", func() bool { return pinsOf(v.Engine, path).removeDue })
		return assert.NoError(t, v.Records(1, recordKey, func([]byte) bool {
			return assert.Equal(t, 1, pinsOf(v.Engine, path).count)
		}))
	}))
	_, err := v.fs.Stat(path)
	require.True(t, vfs.IsNotExist(err), err)
}

// removalFS lets a test surround the removal of a file.
type removalFS struct {
	vfs.FS
	around atomic.Pointer[func(path string, remove func())]
}

func (r *removalFS) Remove(path string) (err error) {
	around := r.around.Load()
	if around == nil {
		return r.FS.Remove(path)
	}
	(*around)(path, func() { err = r.FS.Remove(path) })
	return err
}

// Windows removes no open file, and pebble does not try again before its next start.
func TestAReadDoesNotOpenATableDuringItsRemoval(t *testing.T) {
	fs := &removalFS{FS: vfstest.NewMemory()}
	v := openVerified(t, fs)
	writePods(t, v.Engine, 0, 3)
	require.NoError(t, v.Flush())
	requirePods(t, v.Engine, 0)
	table := v.file(".sst")

	var tried atomic.Bool
	fs.around.Store(new(func(path string, remove func()) {
		if path != table {
			remove()
			return
		}
		assert.NoError(t, v.Records(1, recordKey, func([]byte) bool { remove(); return true }))
		tried.Store(true)
	}))
	replaceTables(t, v.Engine)
	testtime.Until(t, "the removal", tried.Load)
	_, err := fs.Stat(table)
	require.True(t, vfs.IsNotExist(err), err)
}

func TestRecordsAreFoundWhileMergesReplaceTheirTables(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	const step, rounds = 20, 30
	var written atomic.Int64
	var readers sync.WaitGroup
	for reader := range 3 {
		readers.Go(func() {
			// Fewer than busyReads, or they would go through the cache.
			for read := range busyReads / 4 {
				numbers := everyNth(2*(1+(reader+read)%9), int(written.Load()))
				found, err := readPods(t, v.Engine, numbers...)
				if !assert.NoError(t, err) || !assert.Equal(t, len(numbers), found) {
					return
				}
				if written.Load() == step*rounds {
					return
				}
			}
		})
	}
	for round := range rounds {
		writePods(t, v.Engine, round*step, (round+1)*step)
		written.Add(step)
		b := v.NewBatch()
		b.Delete(engine.Key, recordKey(1+2*(round*step/4)))
		require.NoError(t, v.Commit(b))
		require.NoError(t, v.Defragment(t.Context()))
	}
	readers.Wait()
	requirePods(t, v.Engine, everyNth(2, step*rounds)...)
	require.Nil(t, v.told.Load(), "a file that a merge has deleted is no damage")
}

func TestTheMapFindsTheOldestTableOfAKey(t *testing.T) {
	place := func(file, lo, hi string) tablePlace {
		return tablePlace{bounds{[]byte(lo), []byte(hi)}, file}
	}
	m := tableMap{levels: [][]tablePlace{
		{place("older", "p", "t"), place("newer", "b", "w")},
		nil,
		{place("low", "c", "f"), place("high", "f", "k")},
	}}
	for key, want := range map[string]string{"a": "", "b": "newer", "c": "low", "ez": "low",
		"f": "high", "k": "newer", "p": "older", "t": "newer", "w": ""} {
		file := ""
		if found := m.find([]byte(key)); found != nil {
			file = found.file
		}
		require.Equal(t, want, file, key)
	}
}

func TestALargeMapIsReplacedOnlyAfterManyMisses(t *testing.T) {
	m := tableMap{tables: 100 * tablesForMiss}
	var renew []bool
	for range 200 {
		renew = append(renew, m.noteMiss())
	}
	require.Equal(t, 100, slices.Index(renew, true))
	require.NotContains(t, renew[101:], true, "one reader makes the new map")
}

// BenchmarkRecords compares the two ways to read scattered records. It leaves out the collection of
// the garbage in a large heap.
func BenchmarkRecords(b *testing.B) {
	const records = 20_000
	e := belowDeletions(b, records, podSize, 0)
	for _, n := range []int{1, 500} {
		var first int
		key := func(i int) []byte { return recordKey(first + i*records/n) }
		use := func([]byte) bool { return true }
		run := func(name string, read func()) {
			b.Run(fmt.Sprint(name, " ", n), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					first = rand.IntN(records / n)
					read()
				}
			})
		}
		run("uncached", func() { require.Equal(b, n, e.recordsUncached(n, key, use)) })
		run("iterator", func() { require.NoError(b, e.records(e.db, n, key, use)) })
	}
}
