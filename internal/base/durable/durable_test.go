package durable

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyReplaceChangesAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	has := func(want string) {
		got, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
	require.NoError(t, Create(path, []byte("first")))
	require.ErrorIs(t, Create(path, []byte("second")), os.ErrExist)
	has("first")

	require.NoError(t, os.WriteFile(path+".tmp", []byte("left by a crash"), 0o644))
	require.NoError(t, Replace(OS, path, []byte("third")))
	has("third")
	require.NoFileExists(t, path+".tmp")
}
