package wal

import (
	"errors"
	"io"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The file system knows which parts of a file are only allocated. A read of them returns zeros
// without a look at the disk. So a start learns nothing from that read, and leaves it out.

// extent has the bytes of a file with from <= offset < to.
type extent struct {
	from int64
	to   int64
}

// dataExtents returns the extents between two offsets that may hold something else than zeros.
func dataExtents(f vfs.File, from, to int64) (all []extent) {
	for from < to {
		e := nextData(f, from, to)
		all, from = append(all, e), e.to
	}
	return all
}

// zeroRest reports whether a file holds only zeros from off to its end.
func zeroRest(fs vfs.FS, path string, off int64) (zero bool, _ error) {
	f, err := fs.Open(path)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	info, err := f.Stat()
	if err != nil {
		return false, err
	}
	chunk := make([]byte, max(0, min(info.Size()-off, scanBuffer)))
	// The list comes before the first read: pages that the kernel reads ahead count as data.
	for _, e := range dataExtents(f, off, info.Size()) {
		for at := e.from; at < e.to; at += scanBuffer {
			n, err := f.ReadAt(chunk[:min(e.to-at, scanBuffer)], at)
			if err != nil && !errors.Is(err, io.EOF) {
				return false, err
			}
			if !allZero(chunk[:n]) {
				return false, nil
			}
		}
	}
	return true, nil
}

// findUnfilled returns how many bytes at the end of the last segment are only allocated.
func (l *Log) findUnfilled() int64 {
	from, size := endOfPage(l.off), l.segments[len(l.segments)-1].size
	if from >= size {
		return 0
	}
	dropCached(l.file, from, size) // the pages that the kernel has read ahead would count as data
	filled := nextData(l.file, from, size)
	if filled.from > from {
		return size - from
	}
	return size - filled.to
}
