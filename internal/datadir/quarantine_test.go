package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestQuarantineFile(t *testing.T) {
	fixture, err := os.ReadFile("testdata/quarantine-1")
	require.NoError(t, err)
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	require.NoError(t, d.now().Create())
	quarantined := func(member cluster.ID) bool {
		is, err := d.Quarantined(member)
		require.NoError(t, err)
		return is
	}

	require.NoError(t, d.SetQuarantined(7, true))
	path := filepath.Join(d.now().Home, quarantineFile)
	stored, err := vfs.ReadFile(d.FS, path, maxSummed)
	require.NoError(t, err)
	require.Equal(t, fixture, stored)
	require.True(t, quarantined(7))
	require.False(t, quarantined(8))

	require.NoError(t, vfs.WriteFile(d.FS, path, fixture[1:]))
	is, err := d.Quarantined(7)
	require.ErrorIs(t, err, errBadSummed)
	require.True(t, is)

	require.NoError(t, d.SetQuarantined(7, false))
	require.False(t, quarantined(7))
}
