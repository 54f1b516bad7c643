package pebble

import (
	"crypto/rand"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestGarbageWaitsForGrowth(t *testing.T) {
	keys := func(lo, hi string) bounds { return bounds{[]byte(lo), []byte(hi)} }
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

// Each round writes records, and deletes those of the round before the last, as Kubernetes does.
func TestDeletedRecordsFreeTheirSpace(t *testing.T) {
	const size, constant, round = 10_000, 1000, 400 // bytes of a record, numbers of records
	e, err := Open(vfs.NewMemory(), "/db", Options{MemTableSize: 1 << 20})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	key := func(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }
	value := make([]byte, size)
	for n := range constant + 12*round {
		b := e.NewBatch()
		_, _ = rand.Read(value)
		b.Set(engine.Key, key(n), value)
		if n > constant+round && (n+1-constant)%round == 0 {
			require.NoError(t, e.Flush())
			e.defragmenter.wg.Wait()
			// Two rounds are not deleted yet, and the deletions of one more may wait.
			require.Less(t, e.Size().InUse, int64((constant+3*round)*size*21/20), "after %d", n)
			for i := range round {
				b.Delete(engine.Key, key(n-round-i))
			}
		}
		require.NoError(t, e.Commit(b))
	}
}
