package pebble

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// A sync makes all bytes before it durable, and reports the error of an earlier write.
func TestPacedFileLosesNothing(t *testing.T) {
	want := bytes.Repeat([]byte("12345"), tableWrite/2) // three writes
	for good := range 4 {
		fs := vfstest.NewMemory()
		f, err := pacedFS{fs, new(debtLedger)}.Create("/1.sst", vfs.Unspecified)
		require.NoError(t, err)
		table := f.(*pacedFile)
		table.File = &flakyFile{table.File, good}
		for block := range slices.Chunk(want, 33_333) {
			_, _ = f.Write(block)
		}
		if err = f.SyncData(); good < 3 {
			require.ErrorIs(t, err, io.ErrShortWrite)
			require.ErrorIs(t, f.Close(), io.ErrShortWrite)
			continue
		}
		require.NoError(t, err)
		got, err := vfs.ReadFile(fs, "/1.sst", 3*tableWrite)
		require.NoError(t, err)
		require.True(t, bytes.Equal(want, got))
	}
}
