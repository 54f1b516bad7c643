package pebble

import (
	"crypto/rand"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func keys(lo, hi string) bounds { return bounds{[]byte(lo), []byte(hi)} }

func TestGarbageWaitsForGrowth(t *testing.T) {
	g := garbage{minGrowth: 10}
	require.False(t, g.due(1000))
	require.False(t, g.due(2000), "nothing is deleted")
	g.add(keys("c", "d"))
	g.add(keys("a", "b"))
	require.False(t, g.due(2000), "more deletions may follow")
	require.False(t, g.due(3999))
	require.True(t, g.due(4000))
	g.deleting = false
	require.True(t, g.due(2000))
	require.False(t, g.due(400), "pebble has freed space itself")
	require.False(t, g.due(499))
	require.True(t, g.due(500))
	require.Equal(t, keys("a", "d"), g.take())

	g.add(keys("e", "f"))
	g.deleting = false
	require.False(t, g.due(20))
	require.False(t, g.due(29), "a small database")
	require.True(t, g.due(30))
	require.Equal(t, keys("e", "f"), g.take())
}

func TestGarbageLeavesRoomBelowTheQuota(t *testing.T) {
	g := garbage{minGrowth: 10, quota: 1100}
	for _, deleting := range []bool{false, true} {
		for from, limit := range map[int64]int64{1000: 1025, 1090: 1107, 1280: 1300} {
			g.add(keys("a", "b"))
			g.deleting = deleting
			require.False(t, g.due(from), "without growth, a failed merge would repeat forever")
			require.False(t, g.due(limit-1))
			require.True(t, g.due(limit))
			g.take()
		}
	}
}

func TestGarbageIsWhereTablesOverlap(t *testing.T) {
	for _, c := range []struct {
		tables []bounds
		want   bounds
	}{
		{nil, bounds{}},
		{[]bounds{keys("c", "e"), keys("a", "c")}, bounds{}},
		{[]bounds{keys("a", "d"), keys("d", "g"), keys("c", "e")}, keys("c", "e")},
		{[]bounds{keys("a", "z"), keys("b", "c"), keys("e", "f")}, keys("b", "f")},
	} {
		var g garbage
		g.find(c.tables)
		require.Equal(t, c.want, g.take())
	}
}

// recordSize is the size of a value in the next tests, in bytes.
const recordSize = 10_000

func recordKey(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

// change commits records from n on, then deletes others, and waits for the merges that follow. It
// returns the size in use, as a number of records.
func change(t *testing.T, e *Engine, n, records int, deleted ...int) int {
	value := make([]byte, recordSize)
	for i := range records {
		b := e.NewBatch()
		_, _ = rand.Read(value)
		b.Set(engine.Key, recordKey(n+i), value)
		require.NoError(t, e.Commit(b))
	}
	b := e.NewBatch()
	for _, n := range deleted {
		b.Delete(engine.Key, recordKey(n))
	}
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Flush())
	e.defragmenter.wg.Wait()
	return int(e.Size().InUse / recordSize)
}

func numbers(from, n int) (all []int) {
	for i := range n {
		all = append(all, from+i)
	}
	return all
}

func TestDeletionsAreMergedAfterARestart(t *testing.T) {
	fs := vfstest.NewMemory()
	e, err := Open(fs, "/db", Options{MemTableSize: 1 << 20})
	require.NoError(t, err)
	change(t, e, 0, 1000)
	require.GreaterOrEqual(t, change(t, e, 0, 0, numbers(100, 800)...), 1000, "the deletions wait")
	require.NoError(t, e.Close())

	e, err = Open(fs, "/db", Options{MemTableSize: 1 << 20})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	change(t, e, 1000, 1) // the growth counts from the first flush
	require.Less(t, change(t, e, 1001, 600), 900)
}
