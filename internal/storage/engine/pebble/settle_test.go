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
	t.Run("settled", func(t *testing.T) { recordsAreWrittenOnce(t, true) })
	t.Run("left in level 0", func(t *testing.T) { recordsAreWrittenOnce(t, false) })
}

func recordsAreWrittenOnce(t *testing.T, settle bool) {
	e, err := Open(vfs.OS(), t.TempDir(), Options{MemTableSize: 256 << 10})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	if !settle {
		e.defragmenter.stop()
	}
	var key [17]byte
	value := make([]byte, 1000)
	const n = 20_000
	for i := uint64(0); i < n; {
		b := e.NewBatch()
		for range 20 {
			i++
			binary.BigEndian.PutUint64(key[:], i)
			_, _ = rand.Read(value) // a merge must not make it smaller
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
	require.Less(t, merged, uint64(n*1000/5))
	if settle {
		require.Positive(t, m.Compact.MoveCount)
	}
	seen := 0
	require.NoError(t, e.Scan(engine.Key, nil, nil, func(_, _ []byte) bool { seen++; return true }))
	require.Equal(t, n, seen)
}
