package pebble

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// A sync makes all bytes before it durable, and reports the error of an earlier write.
func TestPacedFileLosesNothing(t *testing.T) {
	want := bytes.Repeat([]byte("12345"), tableWrite/2) // three writes
	for good := range 4 {
		fs := vfstest.NewMemory()
		f, err := newPacedFS(fs, func() uint64 { return 0 }).Create("/1.sst", vfs.Unspecified)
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

func TestMergesPauseOnlyForLightCommits(t *testing.T) {
	const pieces, work = 10, 2 * time.Millisecond
	for commits, want := range map[uint64]time.Duration{ // bytes during each piece
		0:                         pieces * work,
		100:                       2 * pieces * work,
		tableWrite / lightCommits: pieces * work,
	} {
		synctest.Test(t, func(t *testing.T) {
			var committed uint64
			fs := newPacedFS(vfstest.NewMemory(), func() uint64 { return committed })
			f, err := fs.Create("/1.sst", vfs.Unspecified)
			require.NoError(t, err)
			began := time.Now()
			for range pieces {
				time.Sleep(work)
				committed += commits
				_, err = f.Write(make([]byte, tableWrite))
				require.NoError(t, err)
			}
			require.Equal(t, want, time.Since(began), commits)
		})
	}
}

func TestMergeOfSmallTablesPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tables, work = 10, 500 * time.Microsecond // too little for a pause of its own
		var committed uint64
		fs, began := newPacedFS(vfstest.NewMemory(), func() uint64 { return committed }), time.Now()
		committed++
		for range tables {
			f, err := fs.Create("/1.sst", vfs.Unspecified)
			require.NoError(t, err)
			time.Sleep(work)
			_, err = f.Write(make([]byte, tableWrite))
			require.NoError(t, errors.Join(err, f.Close()))
		}
		require.Equal(t, 2*tables*work, time.Since(began))
	})
}
