package vfs

import (
	"os"
	"regexp"
	"runtime"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// bytesFromDisk returns how much a call makes the kernel fetch from a disk.
func bytesFromDisk(t *testing.T, call func()) int {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	count := func() int {
		text, err := os.ReadFile("/proc/thread-self/io")
		if err != nil {
			t.Skip("the kernel does not count reads:", err)
		}
		digits := regexp.MustCompile(`read_bytes: (\d+)`).FindSubmatch(text)[1]
		n, err := strconv.Atoi(string(digits))
		require.NoError(t, err)
		return n
	}
	before := count()
	call()
	return count() - before
}

func TestAnUncachedReadNeitherUsesNorFillsThePageCache(t *testing.T) {
	const size = 1 << 20
	path, content := randomFile(t, size)
	plain, err := OS().OpenReadWrite(path, Unspecified)
	require.NoError(t, err)
	defer func() { require.NoError(t, plain.Close()) }()
	require.NoError(t, plain.Sync())
	dropCache := func() {
		require.NoError(t, unix.Fadvise(int(plain.Fd()), 0, 0, unix.FADV_DONTNEED))
	}
	read := func(f File) int {
		return bytesFromDisk(t, func() {
			_, err := f.ReadAt(content, 0)
			require.NoError(t, err)
		})
	}

	dropCache()
	fromDisk := read(plain)
	f, err := NewUncachedReader(t.Context(), nil).Open(OS(), path)
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	if fromDisk < size || !setDirect(plain, true) || !setDirect(plain, false) {
		t.Skip("the temporary directory is not on a disk with direct reads")
	}
	require.GreaterOrEqual(t, read(f), size, "the cache has the file")

	dropCache()
	f.piece = nil
	read(f)
	require.GreaterOrEqual(t, read(plain), size, "the cache has stayed empty")
}

// oddlyAligned is a file whose system accepts O_DIRECT, but refuses each read with it.
type oddlyAligned struct{ File }

func (f oddlyAligned) ReadAt(p []byte, offset int64) (int, error) {
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err != nil || flags&unix.O_DIRECT != 0 {
		return 0, &os.PathError{Op: "read", Err: unix.EINVAL}
	}
	return f.File.ReadAt(p, offset)
}

func TestAFileSystemWithAnotherAlignmentIsReadThroughTheCache(t *testing.T) {
	path, content := randomFile(t, 10_000)
	f, err := NewUncachedReader(t.Context(), nil).Open(OS(), path)
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	if !f.direct {
		t.Skip("the temporary directory has no direct reads")
	}
	f.File = oddlyAligned{f.File}

	got := make([]byte, len(content))
	_, err = f.ReadAt(got, 0)
	require.NoError(t, err)
	require.Equal(t, content, got)
}
