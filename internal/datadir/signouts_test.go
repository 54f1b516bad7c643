package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestSignOutsFile(t *testing.T) {
	fixture, err := os.ReadFile("testdata/sign-outs-1")
	require.NoError(t, err)
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	require.NoError(t, d.now().Create())
	path := filepath.Join(d.now().Home, signOutsFile)

	word := strings.Repeat("a", 32) + "@9223372036854775807@" + strings.Repeat("b", 32)
	require.NoError(t, d.SaveSignOuts([]string{word}))
	b, err := vfs.ReadFile(d.FS, path, maxSummed)
	require.NoError(t, err)
	require.Equal(t, string(fixture), string(b))

	require.NoError(t, vfs.WriteFile(d.FS, path, fixture[:len(fixture)-5]))
	_, err = d.SignOuts()
	require.ErrorContains(t, err, "damaged")

	for _, want := range [][]string{slices.Repeat([]string{word}, 10_000), nil} {
		require.NoError(t, d.SaveSignOuts(want))
		got, err := d.SignOuts()
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	_, err = d.FS.Stat(path)
	require.True(t, vfs.IsNotExist(err))
}
