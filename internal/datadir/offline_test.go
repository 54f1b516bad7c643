package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// With --wal-dir, the command has no log that would show that the manifest has lost its end.
func TestDefragmentWithoutTheLogKeepsUnknownTables(t *testing.T) {
	d := Dir{Path: t.TempDir()}
	path := filepath.Join(d.Path, layout.MemberDir, layout.FirstDatabase)
	eng, err := pebble.Open(vfs.OS(), path, pebble.Options{})
	require.NoError(t, err)
	b := eng.NewBatch()
	machine.SetApplied(b, 7, 2)
	require.NoError(t, eng.Commit(b))
	require.NoError(t, eng.Flush())
	require.NoError(t, eng.Close())
	_, _, err = d.Defragment(t.Context())
	require.NoError(t, err)

	unknown := filepath.Join(path, "000999.sst")
	require.NoError(t, os.WriteFile(unknown, []byte("later writes"), 0o600))
	_, _, err = d.Defragment(t.Context())
	require.ErrorContains(t, err, "does not know its tables")
	require.FileExists(t, unknown)
}
