package wal

import (
	"context"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// openWithSegments returns a log with the committed entries 1 to 40, in several segments.
func openWithSegments(t *testing.T) *Log {
	l := mustCreate(t, newFS(t), Options{SegmentSize: 1024, NoteSize: true})
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	for i := uint64(1); i <= 40; i++ {
		require.NoError(t, l.Append(hard(1, 1, i), run(1, i, i), true))
	}
	require.Greater(t, len(l.segments), 1)
	return l
}

func verifyOnDisk(t *testing.T, l *Log) error {
	return l.VerifyOnDisk(vfs.NewUncachedReader(t.Context(), nil))
}

// overwrite returns the function that restores the file.
func overwrite(t *testing.T, l *Log, s segment, at int64, with []byte) (restore func()) {
	swap := func() {
		f, err := l.fs.OpenReadWrite(l.path(s.name), vfs.Unspecified)
		require.NoError(t, err)
		old := make([]byte, len(with))
		_, err = f.ReadAt(old, at)
		require.NoError(t, err)
		_, err = f.WriteAt(with, at)
		require.NoError(t, err)
		require.NoError(t, f.Close())
		with = old
	}
	swap()
	return swap
}

func TestAnOpenLogFindsDamageInEachRecord(t *testing.T) {
	l := openWithSegments(t)
	offsets := map[string][]int64{}
	require.NoError(t, Read(l.fs, l.dir, func(r *Record) error {
		offsets[r.File] = append(offsets[r.File], r.Offset)
		return nil
	}))
	for _, s := range l.segments {
		require.NotEmpty(t, offsets[l.path(s.name)])
		for _, at := range offsets[l.path(s.name)] {
			// A length of zero looks like the end of the segment.
			for shift, with := range map[int64]string{0: "\x00\x00\x00\x00\x00\x00\x00\x00",
				lengthSize: "damage"} {
				restore := overwrite(t, l, s, at+shift, []byte(with))
				require.ErrorAs(t, verifyOnDisk(t, l), new(*CorruptError), "%s at %d", s.name, at)
				restore()
			}
		}
	}
	require.NoError(t, verifyOnDisk(t, l))

	require.NoError(t, l.fs.Remove(l.path(l.segments[0].name)))
	require.ErrorAs(t, verifyOnDisk(t, l), new(*CorruptError))
}

func TestACutGetsRidOfADamagedSegment(t *testing.T) {
	l := openWithSegments(t)
	overwrite(t, l, l.segments[len(l.segments)-1], 50, []byte("damage"))
	damaged := l.Cut()
	markAndRelease := func(index uint64) {
		require.NoError(t, l.Mark(Mark{Index: index, Term: 1, ConfState: conf}))
		require.NoError(t, l.Release(index))
	}
	markAndRelease(40)
	require.False(t, l.Released(damaged), "the new segment has no entry yet")
	require.Error(t, verifyOnDisk(t, l))

	require.NoError(t, l.Append(hard(1, 1, 42), run(1, 41, 42), true))
	markAndRelease(41)
	require.True(t, l.Released(damaged))
	require.Len(t, l.segments, 1, "only one write begins a segment")
	require.NoError(t, verifyOnDisk(t, l))
	read, err := Load(l.fs.(*vfstest.Memory).Crash(1, vfstest.Loss{}), l.dir)
	require.NoError(t, err)
	require.Equal(t, show(t, run(1, 42, 42)), show(t, read.Entries))
}

func TestAReleaseBesideAVerificationFailsNeither(t *testing.T) {
	l := openWithSegments(t)
	for i := uint64(41); i <= 80; i++ {
		require.NoError(t, l.Append(hard(1, 1, i), run(1, i, i), true))
	}
	require.NoError(t, l.Mark(Mark{Index: 80, Term: 1, ConfState: conf}))
	reads := 0
	releaseAtEachRead := func() diskqueue.Debt {
		reads++
		require.NoError(t, l.Release(80))
		return 0
	}
	segments := len(l.segments)
	require.NoError(t, l.VerifyOnDisk(vfs.NewUncachedReader(t.Context(), releaseAtEachRead)))
	// The last segment gets one more read, behind its records.
	require.Equal(t, segments+1, reads, "Release passes no segment that is being read")
	require.NoError(t, l.Release(80))
	require.Len(t, l.segments, 1)
}

func TestAVerificationThatCannotReadBlamesNoSegment(t *testing.T) {
	l := openWithSegments(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := l.VerifyOnDisk(vfs.NewUncachedReader(ctx, nil))
	require.ErrorIs(t, err, context.Canceled)

	faults := vfstest.NewFaults(l.fs, 1)
	l.fs = faults
	faults.Add(vfstest.Rule{Op: vfstest.OpRead, Err: syscall.EIO, Times: 1})
	require.NoError(t, verifyOnDisk(t, l), "the second read succeeds")
	faults.Add(vfstest.Rule{Op: vfstest.OpOpen, Err: syscall.EMFILE})
	require.ErrorIs(t, verifyOnDisk(t, l), syscall.EMFILE)

	l.tail = []byte("what a full disk has refused")
	require.NoError(t, verifyOnDisk(t, l), "nobody knows what the disk should have")
}

func TestAReleasedSegmentCannotBePinned(t *testing.T) {
	l := openWithSegments(t)
	first := l.segments[0]
	require.NoError(t, l.Mark(Mark{Index: 40, Term: 1, ConfState: conf}))
	require.NoError(t, l.Release(40))
	require.False(t, l.pin(first))
}
