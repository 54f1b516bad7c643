package wal

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// nextData returns the first extent between two offsets that may hold something else than zeros.
// It is empty if there is none. What the file system cannot tell counts as data.
func nextData(f vfs.File, from, to int64) extent {
	if f.Fd() == noDescriptor {
		return extent{from, to}
	}
	data, err := unix.Seek(int(f.Fd()), from, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return extent{to, to}
	}
	if err != nil || data < from {
		return extent{from, to}
	}
	hole, err := unix.Seek(int(f.Fd()), data, unix.SEEK_HOLE)
	if err != nil || hole <= data {
		return extent{from, to}
	}
	return extent{min(data, to), min(hole, to)}
}
