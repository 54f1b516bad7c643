package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestRenewersFile(t *testing.T) {
	fixture, err := os.ReadFile("testdata/renewers-1")
	require.NoError(t, err)
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	require.NoError(t, d.now().Create())
	path := filepath.Join(d.now().Home, renewersFile)

	want := []wire.Renewer{{Lease: 7, Token: wire.Digest{1}, Rights: wire.Digest{2}}}
	require.NoError(t, d.SaveRenewers(want))
	b, err := vfs.ReadFile(d.FS, path, maxSummed)
	require.NoError(t, err)
	require.Equal(t, string(fixture), string(b))
	got, err := d.Renewers()
	require.NoError(t, err)
	require.Equal(t, want, got)

	for i := range fixture {
		damaged := slices.Clone(fixture)
		damaged[i] ^= 1
		require.NoError(t, vfs.WriteFile(d.FS, path, damaged))
		_, err = d.Renewers()
		require.ErrorContains(t, err, "damaged", "byte %d", i)
	}

	require.NoError(t, d.SaveRenewers(make([]wire.Renewer, wire.MaxRenewers)))
	got, err = d.Renewers()
	require.NoError(t, err)
	require.Len(t, got, wire.MaxRenewers)

	require.NoError(t, d.SaveRenewers(nil))
	_, err = d.FS.Stat(path)
	require.True(t, vfs.IsNotExist(err))
	got, err = d.Renewers()
	require.NoError(t, err)
	require.Empty(t, got)
}
