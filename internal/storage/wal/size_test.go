package wal

import (
	"encoding/hex"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

var noting = Options{SegmentSize: 1024, NoteSize: true}

// closedLog returns a log with n entries, its last segment, and the end of the records in it.
func closedLog(t *testing.T, o Options, n uint64) (fs *vfstest.Memory, path string, end int64) {
	fs = newFS(t)
	l := mustCreate(t, fs, o)
	for i := uint64(1); i <= n; i++ {
		require.NoError(t, l.Append(nil, run(1, i, i), true))
	}
	require.NoError(t, l.Close())
	return fs, l.path(l.segments[len(l.segments)-1].name), l.off
}

func TestACopyThatIsCutShortIsRefused(t *testing.T) {
	for _, entries := range []uint64{5, 30} { // in the first segment, and in the second
		fs, path, end := closedLog(t, noting, entries)
		for size := end; size >= 0; size-- {
			require.NoError(t, fs.Truncate(path, size))
			var corrupt *CorruptError
			_, err := Verify(fs, "/m/wal")
			require.ErrorAs(t, err, &corrupt, size)
			_, _, err = Open(fs, "/m/wal", noting)
			require.ErrorAs(t, err, &corrupt, size)
			info, err := fs.Stat(path)
			require.NoError(t, err)
			require.Equal(t, size, info.Size())
		}
	}
}

func TestSegmentsThatMayBeShort(t *testing.T) {
	for _, repaired := range []bool{false, true} {
		fs, path, end := closedLog(t, noting, 5)
		if repaired {
			require.NoError(t, vfs.Copy(fs, path, path+brokenSuffix))
		} else {
			end += lengthSize
		}
		require.NoError(t, fs.Truncate(path, end))
		l, _ := mustOpen(t, fs, noting)
		require.NoError(t, l.Append(nil, run(1, 6, 7), true))
		require.NoError(t, l.Close())
		require.NoError(t, fs.RemoveAll(path+brokenSuffix))
		rec, err := Load(fs, "/m/wal")
		require.NoError(t, err)
		require.Equal(t, "1:1-7 ", show(t, rec.Entries))
	}
}

func TestAShortSegmentWithoutANoteOpensWithAWarning(t *testing.T) {
	fs, path, end := closedLog(t, Options{SegmentSize: 1024}, 5)
	require.NoError(t, fs.Truncate(path, end-10))
	l, rec := mustOpen(t, fs, noting)
	require.Contains(t, rec.Repaired.Reason, perhapsCutShort)
	require.NoError(t, l.Close())
}

func TestBytesOfTheSizeNote(t *testing.T) {
	note := sizeNote(DefaultSegmentSize)
	require.Equal(t, "010090d003000000004e26ddbc", hex.EncodeToString(note))
	require.EqualValues(t, DefaultSegmentSize, notedSize(note))
	note[2]--
	require.Zero(t, notedSize(note))
}

func TestTheLogWaitsForSpace(t *testing.T) {
	fs := vfstest.NewFaults(newFS(t), 1)
	l := mustCreate(t, fs, noting)
	waits := 0
	l.WaitForSpace(func() bool { waits++; return true })
	for _, op := range []vfstest.Op{vfstest.OpWrite, vfstest.OpCreate, vfstest.OpRename} {
		fs.Add(vfstest.Rule{Op: op, Percent: 50, Partial: true, Err: syscall.ENOSPC})
	}
	for i := uint64(1); i <= 300; i++ {
		require.NoError(t, l.Append(nil, run(1, i, i), true))
	}
	require.NoError(t, l.Close())
	require.Greater(t, waits, 100)
	rec, err := Load(fs, "/m/wal")
	require.NoError(t, err)
	require.Equal(t, "1:1-300 ", show(t, rec.Entries))
}
