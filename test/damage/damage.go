// Package damage changes the data of stopped members, as broken hardware does.
package damage

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/process"
)

// Value changes a byte of a value in the database of a stopped member.
func Value(t *testing.T, m *process.Member, value string) {
	t.Helper()
	eng, err := pebble.Open(vfs.OS(), filepath.Join(m.Dir, "member", "db"), pebble.Options{})
	require.NoError(t, err)
	b := eng.NewBatch()
	require.NoError(t, eng.Scan(engine.Key, nil, nil, func(k, v []byte) bool {
		at := bytes.Index(v, []byte(value))
		if at < 0 {
			return true
		}
		v = bytes.Clone(v)
		v[at]++
		b.Set(engine.Key, k, v)
		return false
	}))
	require.Equal(t, 1, b.Len(), "the database has the value")
	require.NoError(t, eng.Commit(b))
	require.NoError(t, eng.Flush())
	require.NoError(t, eng.Close())
}
