package pebble

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// A restored member must fit into the quota of the member that has made the backup.
func TestAnImportIsAsSmallAsAFlush(t *testing.T) {
	const records, size = 1000, 1000
	open := func() *Engine {
		e, err := Open(vfstest.NewMemory(), "/db", Options{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, e.Close()) })
		return e
	}
	flushed, imported := open(), open()
	b := flushed.NewBatch()
	require.NoError(t, imported.Import(engine.Key, func(add func(key, value []byte) error) error {
		for i := range records {
			key, value := fmt.Appendf(nil, "%08d", i), make([]byte, size)
			b.Set(engine.Key, key, value)
			require.NoError(t, add(key, value))
		}
		return nil
	}))
	require.NoError(t, flushed.Commit(b))
	require.NoError(t, flushed.Flush())
	require.Less(t, imported.Size().InUse, int64(records*size/4))
	require.Less(t, flushed.Compression(), 0.25)
	require.InEpsilon(t, flushed.Size().InUse, imported.Size().InUse, 0.1)
}
