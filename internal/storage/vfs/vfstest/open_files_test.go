package vfstest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestMemoryKeepsTheNamesOfOpenFiles(t *testing.T) {
	for name, change := range map[string]func(vfs.FS) error{
		"rename":           func(fs vfs.FS) error { return fs.Rename("d/open", "new") },
		"replace":          func(fs vfs.FS) error { return fs.Rename("other", "d/open") },
		"remove":           func(fs vfs.FS) error { return fs.Remove("d/open") },
		"rename directory": func(fs vfs.FS) error { return fs.Rename("d", "new") },
		"remove directory": func(fs vfs.FS) error { return fs.RemoveAll("d") },
	} {
		fs := NewMemory()
		require.NoError(t, fs.MkdirAll("d", vfs.DirMode))
		require.NoError(t, vfs.WriteFile(fs, "other", nil))
		f, err := fs.Create("d/open", vfs.Unspecified)
		require.NoError(t, err)
		require.ErrorIs(t, change(fs), ErrOpen, name)
		require.NoError(t, f.Close())
		require.NoError(t, change(fs), name)
	}
}
