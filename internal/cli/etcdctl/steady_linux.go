package etcdctl

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// steadyStep is the number of bytes that go to the disk together. Two steps are under way at most.
const steadyStep = 1 << 20

// steadily returns a writer for a new file, which passes the bytes on to the disk as they come.
// Otherwise the kernel collects gigabytes and writes them at once. A member on the same disk would
// then wait long for each sync of its log.
func steadily(f *os.File) io.Writer { return &steadyWriter{file: f} }

type steadyWriter struct {
	file    *os.File
	written int64
	begun   int64 // bytes that are on the disk, or on their way
}

func (w *steadyWriter) Write(b []byte) (int, error) {
	n, err := w.file.Write(b)
	for w.written += int64(n); err == nil && w.written >= w.begun+steadyStep; {
		err = w.step()
		w.begun += steadyStep
	}
	return n, err
}

// step begins to write the next bytes, and waits for those before them.
func (w *steadyWriter) step() error {
	fd, before := int(w.file.Fd()), w.begun-steadyStep
	err := unix.SyncFileRange(fd, w.begun, steadyStep, unix.SYNC_FILE_RANGE_WRITE)
	if err != nil || before < 0 {
		return nil // not every system has this call; the sync at the end reports errors of the disk
	}
	// The kernel reports an error of the disk only once. So this call must not ignore it.
	if err := unix.SyncFileRange(fd, before, steadyStep,
		unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WAIT_AFTER); err != nil {
		return &os.PathError{Op: "write", Path: w.file.Name(), Err: err}
	}
	_ = unix.Fadvise(fd, before, steadyStep, unix.FADV_DONTNEED) // the member needs the page cache
	return nil
}
