//go:build long

package pebble

import (
	"crypto/rand"
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestRecordsAreWrittenOnce: records come under ascending keys, with changes of Meta in each batch.
// Merging must leave their tables alone.
// That also holds if settle does not get its turn, as in a large database under a heavy load.
func TestRecordsAreWrittenOnce(t *testing.T) {
	small := recordLoad{memTable: 256 << 10, records: 20_000, random: 1000}
	t.Run("settled", func(t *testing.T) { recordsAreWrittenOnce(t, small, true) })
	t.Run("left in level 0", func(t *testing.T) { recordsAreWrittenOnce(t, small, false) })
	// Eight pieces of such records are so small that a merge of Meta would take them along.
	pieces := recordLoad{memTable: defaultMemTableSize, records: 150_000, random: 500}
	t.Run("in pieces", func(t *testing.T) { recordsAreWrittenOnce(t, pieces, false) })
}

// recordLoad describes records of 1000 bytes.
type recordLoad struct {
	memTable int64
	records  uint64
	random   int // bytes of each value that do not compress
}

func recordsAreWrittenOnce(t *testing.T, load recordLoad, settle bool) {
	e, err := Open(vfs.OS(), t.TempDir(), Options{MemTableSize: load.memTable})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	if !settle {
		e.defragmenter.stop()
	}
	var key [17]byte
	value, n := make([]byte, 1000), load.records
	for i := uint64(0); i < n; {
		b := e.NewBatch()
		for range 20 {
			i++
			binary.BigEndian.PutUint64(key[:], i)
			_, _ = rand.Read(value[:load.random]) // a merge must not make it smaller
			b.Set(engine.Key, key[:], value)
		}
		b.Set(engine.Meta, []byte("consistent_index"), key[:8])
		require.NoError(t, e.Commit(b))
		if i%200 == 0 {
			time.Sleep(time.Millisecond) // real time: as fast as a log that syncs
		}
	}
	require.NoError(t, e.Flush())
	e.defragmenter.wg.Wait()
	testtime.Until(t, "the end of the merges", func() bool {
		return e.db.Metrics().Compact.NumInProgress == 0
	})
	m := e.db.Metrics()
	merged := uint64(0)
	for i := range m.Levels {
		merged += m.Levels[i].TableBytesCompacted
	}
	t.Log("bytes merged:", merged)
	require.Less(t, merged, n*uint64(load.random)/5)
	if settle {
		require.Positive(t, m.Compact.MoveCount)
	}
	seen := 0
	require.NoError(t, e.Scan(engine.Key, nil, nil, func(_, _ []byte) bool { seen++; return true }))
	require.EqualValues(t, n, seen)
}
