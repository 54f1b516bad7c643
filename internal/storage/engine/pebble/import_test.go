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

// flakyFile fails at one write.
type flakyFile struct {
	vfs.File
	good int // writes before it
}

func (f *flakyFile) fails() bool {
	f.good--
	return f.good == -1
}

func (f *flakyFile) Write(p []byte) (int, error) {
	if f.fails() {
		return 0, io.ErrShortWrite
	}
	return f.File.Write(p)
}

func (f *flakyFile) WriteAt(p []byte, at int64) (int, error) {
	if f.fails() {
		return 0, io.ErrShortWrite
	}
	return f.File.WriteAt(p, at)
}

// The writes of a table happen in the background. Their order stays, and no error is lost.
func TestTableFile(t *testing.T) {
	want := bytes.Repeat([]byte("12345"), tableWrite/2) // three writes
	for good := range 4 {
		fs := vfstest.NewMemory()
		f, err := fs.Create("/table", vfs.Unspecified)
		require.NoError(t, err)
		table := &tableFile{file: &flakyFile{f, good}}
		for block := range slices.Chunk(want, 33_333) {
			_ = table.Write(block)
		}
		if err = table.Finish(); good < 3 {
			require.ErrorIs(t, err, io.ErrShortWrite)
			continue
		}
		require.NoError(t, err)
		got, err := vfs.ReadFile(fs, "/table", 3*tableWrite)
		require.NoError(t, err)
		require.True(t, bytes.Equal(want, got))
	}
}

// syncingFile records the calls of SyncTo.
type syncingFile struct {
	vfs.File
	full    bool // the result of SyncTo
	lengths []int64
}

func (f *syncingFile) SyncTo(length int64) (bool, error) {
	f.lengths = append(f.lengths, length)
	return f.full, nil
}

// Each piece starts its way to the disk, unless the file system waits for the disk then.
func TestTableFileSyncsItsPieces(t *testing.T) {
	for full, want := range map[bool][]int64{
		false: {tableWrite, 2 * tableWrite, 2*tableWrite + 1},
		true:  {tableWrite},
	} {
		f, err := vfstest.NewMemory().Create("/table", vfs.Unspecified)
		require.NoError(t, err)
		file := &syncingFile{File: f, full: full}
		table := &tableFile{file: file}
		require.NoError(t, table.Write(make([]byte, 2*tableWrite+1)))
		require.NoError(t, table.Finish())
		require.Equal(t, want, file.lengths)
	}
}
