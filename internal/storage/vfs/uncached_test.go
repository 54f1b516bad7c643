package vfs

import (
	"context"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// randomFile writes a file through the page cache, without a sync.
func randomFile(t *testing.T, size int) (path string, content []byte) {
	path, content = filepath.Join(t.TempDir(), "file"), make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	require.NoError(t, os.WriteFile(path, content, FileMode))
	return path, content
}

func TestAnUncachedFileHasTheBytesOfItsFile(t *testing.T) {
	disk, r := NewUncachedReader(t.Context(), nil), rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{0, 1, 4095, 4096, 4097, uncachedPiece, 2*uncachedPiece + 5} {
		path, content := randomFile(t, size)
		f, err := disk.Open(OS(), path)
		require.NoError(t, err)
		for range 20 {
			at := r.IntN(size + 1)
			got := make([]byte, r.IntN(size+2))
			n, err := f.ReadAt(got, int64(at))
			require.Equal(t, content[at:min(size, at+len(got))], got[:n])
			if at+len(got) > size {
				require.Equal(t, io.EOF, err)
			} else {
				require.NoError(t, err)
			}
		}
		require.NoError(t, f.Close())
	}
}

func TestAnUncachedReadFailsForALostEndAndAnEndedContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	path, content := randomFile(t, 10_000)
	f, err := NewUncachedReader(ctx, nil).Open(OS(), path)
	require.NoError(t, err)
	require.NoError(t, os.Truncate(path, 8192))
	_, err = f.ReadAt(content, 0)
	require.Equal(t, io.ErrUnexpectedEOF, err)

	cancel()
	_, err = f.ReadAt(content, 0)
	require.Equal(t, context.Canceled, err)
	require.NoError(t, f.Close())
}
