package vfs

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMemoryKeepsTheNamesOfOpenFiles(t *testing.T) {
	for name, change := range map[string]func(FS) error{
		"rename":           func(fs FS) error { return fs.Rename("d/open", "new") },
		"replace":          func(fs FS) error { return fs.Rename("other", "d/open") },
		"remove":           func(fs FS) error { return fs.Remove("d/open") },
		"rename directory": func(fs FS) error { return fs.Rename("d", "new") },
		"remove directory": func(fs FS) error { return fs.RemoveAll("d") },
	} {
		fs := NewMemory()
		require.NoError(t, fs.MkdirAll("d", DirMode))
		require.NoError(t, WriteFile(fs, "other", nil))
		f, err := fs.Create("d/open", Unspecified)
		require.NoError(t, err)
		require.ErrorIs(t, change(fs), ErrOpen, name)
		require.NoError(t, f.Close())
		require.NoError(t, change(fs), name)
	}
}
