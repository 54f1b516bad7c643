package wal

import (
	"bytes"
	"os"
	"testing"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// countingFS counts the bytes that are read, without those that the kernel reads ahead.
type countingFS struct {
	vfs.FS
	read int
}

type countingFile struct {
	vfs.File
	fs *countingFS
}

func (fs *countingFS) Open(name string, opts ...pvfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, opts...)
	if err != nil {
		return nil, err
	}
	// Otherwise the count would depend on the settings of the disk.
	return countingFile{f, fs}, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM)
}

func (f countingFile) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(p, at)
	f.fs.read += n
	return n, err
}

// newSparseLog returns a new log with one entry. The test needs a file system that tells which
// parts of a file are only allocated.
func newSparseLog(t *testing.T, o Options) *Log {
	dir := t.TempDir()
	probe, err := os.Create(dir + "/probe")
	require.NoError(t, err)
	allocated := unix.Fallocate(int(probe.Fd()), 0, 0, 1<<20)
	_, found := probe.Seek(0, unix.SEEK_DATA)
	require.NoError(t, probe.Close())
	if allocated != nil || found == nil {
		t.Skip("the file system of the temporary directory has no unwritten extents")
	}
	l, err := Create(vfs.OS(), dir+"/wal", testMeta, o)
	require.NoError(t, err)
	require.NoError(t, l.Append(hard(1, 0, 1), run(1, 1, 1), true))
	return l
}

func TestAStartReadsOnlyWhatIsInUse(t *testing.T) {
	o := Options{SegmentSize: DefaultSegmentSize, NoteSize: true}
	l := newSparseLog(t, o)
	unfilled := l.unfilled
	require.Greater(t, unfilled, o.SegmentSize-1<<20)
	require.NoError(t, l.Close())

	fs := &countingFS{FS: vfs.OS()}
	l, rec, err := Open(fs, l.dir, o)
	require.NoError(t, err)
	require.Len(t, rec.Entries, 1)
	require.Less(t, fs.read, 2<<20)
	require.InDelta(t, unfilled, l.unfilled, float64(os.Getpagesize()), "fillAhead goes on")
	require.NoError(t, l.Close())
}

func TestAStartFindsEachByteBehindUnwrittenParts(t *testing.T) {
	o := Options{SegmentSize: 16 << 20, NoteSize: true}
	for _, at := range []int64{5000, 1 << 20, 9<<20 - 1, o.SegmentSize - 1} {
		for _, cached := range []bool{true, false} {
			l := newSparseLog(t, o)
			_, err := l.file.WriteAt([]byte{1}, at)
			require.NoError(t, err)
			if !cached {
				require.NoError(t, l.file.Sync())
				dropCached(l.file, 0, o.SegmentSize)
			}
			require.NoError(t, l.Close())
			report, err := Verify(vfs.OS(), l.dir)
			require.NoError(t, err)
			require.NotNil(t, report.Torn, "offset %d", at)
		}
	}
}

// A file system can lose the blocks of synced entries, and then calls that part unwritten.
func TestSyncedEntriesThatBecameUnwrittenAreDamage(t *testing.T) {
	l := newSparseLog(t, Options{SegmentSize: 16 << 20, NoteSize: true})
	add := func(size int) {
		e := &raftpb.Entry{Index: new(l.last + 1), Term: new(uint64(1)),
			Data: bytes.Repeat([]byte{1}, size)}
		require.NoError(t, l.Append(hard(1, 0, l.last), []*raftpb.Entry{e}, true))
	}
	from := l.off
	add(12 << 20)
	to := l.off
	add(100)
	add(100)
	require.NoError(t, unix.Fallocate(int(l.file.Fd()),
		unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, from, to-from))
	require.NoError(t, l.Close())
	_, _, err := Open(vfs.OS(), l.dir, Options{})
	require.ErrorAs(t, err, new(*CorruptError))
}

func TestOnlyABusyLogGetsAFilledSegment(t *testing.T) {
	o := Options{SegmentSize: 2 << 20, NoteSize: true}
	l := newSparseLog(t, o)
	fillSegment := func() {
		for n := len(l.segments); len(l.segments) == n; {
			e := entry(1, l.last+1, string(make([]byte, 10_000)))
			require.NoError(t, l.Append(nil, []*raftpb.Entry{e}, false))
		}
	}
	reopen := func() {
		require.NoError(t, l.Close())
		var err error
		l, _, err = Open(vfs.OS(), l.dir, o)
		require.NoError(t, err)
	}
	for range quietMarks + 1 {
		require.NoError(t, l.Mark(Mark{Index: 1, Term: 1}))
	}
	reopen()
	fillSegment()
	require.Equal(t, o.SegmentSize, l.unfilled, "after many marks")
	fillSegment()
	require.Zero(t, l.unfilled, "after a segment without marks")
	reopen()
	require.Zero(t, l.unfilled, "a start finds the zeros")
	require.False(t, l.prep.quiet(l))
	require.NoError(t, l.Close())
}

// unseekableFile has the descriptor of a pipe, on which each seek fails.
type unseekableFile struct {
	vfs.File
	pipe *os.File
}

func (f unseekableFile) Fd() uintptr { return f.pipe.Fd() }

func TestWhatTheFileSystemCannotTellIsData(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	require.Equal(t, []extent{{100, 9000}}, dataExtents(unseekableFile{pipe: r}, 100, 9000))
	require.NoError(t, r.Close())
	require.NoError(t, w.Close())
}
