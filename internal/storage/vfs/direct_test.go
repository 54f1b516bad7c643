package vfs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDirectWritesThatFail(t *testing.T) {
	gradual := NewGradual()
	defer gradual.Close()
	name := filepath.Join(t.TempDir(), "log")
	plain, err := Direct(gradual).Create(name, Unspecified)
	require.NoError(t, err)
	f, ok := plain.(*directFile)
	if !ok {
		require.NoError(t, plain.Close())
		t.Skip("this file system has no direct writes")
	}
	write := func(p []byte, at int64) error {
		_, err := f.WriteAt(p, at)
		return err
	}
	require.NoError(t, write(make([]byte, directBlock), 0))
	require.NoError(t, write([]byte("one"), 0))
	require.EqualValues(t, 3, f.end, "it was no direct write")

	require.NoError(t, f.direct.Close())
	require.ErrorIs(t, write([]byte("two"), 3), os.ErrClosed)

	// Most file systems refuse memory that is not aligned. A plain write follows.
	f.direct, f.buf = openDirect(name), alignedBytes(2 * directBlock)[1:]
	require.NoError(t, write([]byte("three"), 3))
	require.NoError(t, f.Close())
	got, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, "onethree\x00", string(got[:9]))
}
