//go:build long

package pebble

import (
	"flag"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// flushesADay is one flush every 20 seconds.
const flushesADay = 4320

var (
	ageInDays   = flag.Int("engine.days", 1, "TestFlushesOfManyDays has the flushes of so many days")
	smallTables = flag.Int("engine.tables", 3000, "number of small tables that have to be joined")
)

// openCounter counts how often files are opened or created, and how many are open at once.
type openCounter struct {
	vfs.FS
	calls, open, mostOpen atomic.Int64
}

type countedFile struct {
	vfs.File
	counter *openCounter
}

func (c *openCounter) count(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	c.calls.Add(1)
	open := c.open.Add(1)
	if open > c.mostOpen.Load() {
		c.mostOpen.Store(open)
	}
	return countedFile{f, c}, nil
}

func (c *openCounter) Open(name string, opts ...pvfs.OpenOption) (vfs.File, error) {
	return c.count(c.FS.Open(name, opts...))
}

func (c *openCounter) Create(name string, category vfs.WriteCategory) (vfs.File, error) {
	return c.count(c.FS.Create(name, category))
}

func (f countedFile) Close() error {
	f.counter.open.Add(-1)
	return f.File.Close()
}

// A quiet member with hourly compaction. Each quarter of a day must look like the first one.
func TestFlushesOfManyDays(t *testing.T) {
	fs := &openCounter{FS: pvfs.NewMem()}
	s := openAgingStore(t, fs, Options{})
	var firstCalls int64
	var firstHeap uint64
	for quarter := range 4 * *ageInDays {
		for n := range flushesADay / 4 {
			s.flushRecord(20)
			if n%180 == 0 {
				s.compactHistory(180)
				require.NoError(t, s.Weigh(t.Context()))
			}
		}
		s.db.TestOnlyWaitForCleaning()
		files, bytes := usage(t, fs)
		calls, heap := fs.calls.Swap(0), liveHeap()
		if quarter == 0 {
			firstCalls, firstHeap = calls, heap
		}
		if quarter%120 == 0 || quarter == 4**ageInDays-1 {
			t.Logf("day %d: %d files, %d bytes, %d opens, heap %d", quarter/4+1, files, bytes,
				calls, heap)
		}
		require.Less(t, files, s.tableLimit()+10, "quarter %d", quarter)
		require.Less(t, bytes, int64(512<<10), "quarter %d: two manifests and few records", quarter)
		require.Less(t, calls, firstCalls*5/4, "quarter %d", quarter)
		require.Less(t, heap, firstHeap+2<<20, "quarter %d", quarter)
	}
	s.requireRecords()
}

func liveHeap() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the buffers in a sync.Pool survive one collection
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

func usage(t *testing.T, fs vfs.FS) (files int, bytes int64) {
	names, err := fs.List("/db")
	require.NoError(t, err)
	for _, name := range names {
		info, err := fs.Stat("/db/" + name)
		if err == nil { // pebble may have deleted the file meanwhile
			files, bytes = files+1, bytes+info.Size()
		}
	}
	return files, bytes
}

func TestManySmallTablesAreJoinedWithFewOpenFiles(t *testing.T) {
	const openFiles = 80 // what the database gets under a limit of 1024
	memory := vfstest.NewMemory()
	withSmallTables(t, memory, *smallTables)
	fs := &openCounter{FS: memory}
	s := openAgingStore(t, fs, Options{OpenFiles: openFiles})
	s.next = *smallTables
	require.Equal(t, *smallTables, s.countTables())
	s.requireRecords()
	s.flushRecord(10)
	s.requireRecords()
	s.db.TestOnlyWaitForCleaning()
	names, err := fs.List("/db")
	require.NoError(t, err)
	require.LessOrEqual(t, strings.Count(strings.Join(names, " "), ".sst"), s.tableLimit())
	require.LessOrEqual(t, fs.mostOpen.Load(), int64(openFiles+closingFiles))
}

func TestAStepHasALimitedNumberOfTables(t *testing.T) {
	fs := vfstest.NewMemory()
	withSmallTables(t, fs, stepTables+1)
	cuts, err := openAgingStore(t, fs, Options{}).cuts(allKeys, stepBytes)
	require.NoError(t, err)
	last := appendKey(nil, engine.Key, recordKey(stepTables))
	require.Equal(t, [][]byte{allKeys.lo, last, allKeys.hi}, cuts)
}

// In a large database, new tables stop above the lowest level, and a join takes two merges.
func TestALargeDatabaseJoinsOnlyItsNewTables(t *testing.T) {
	s := openAgingStore(t, pvfs.NewMem(), Options{})
	for range 10 {
		s.flushRecord(10 << 20)
	}
	require.NoError(t, s.Defragment(t.Context()))
	merged := func() (bytes uint64) {
		for _, level := range s.db.Metrics().Levels {
			bytes += level.TableBytesCompacted
		}
		return bytes
	}
	records := bounds{[]byte{byte(engine.Key)}, []byte{byte(engine.Key) + 1}}
	large, err := s.tables(records)
	require.NoError(t, err)
	before := merged()
	for range 25 * maxSurplus {
		s.flushRecord(20)
		tables, err := s.tables(records)
		require.NoError(t, err)
		require.LessOrEqual(t, len(tables), len(large)+maxSurplus+1)
	}
	require.Less(t, merged()-before, uint64(5<<20), "a large table was copied")
	s.requireRecords()
}
