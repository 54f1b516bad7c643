package wal

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// dropCached asks the kernel to forget the clean pages of a range. The file system then looks up
// their blocks anew, and does not rely on what it had noted for a write that has failed.
func dropCached(f vfs.File, from, to int64) {
	if fd, page := f.Fd(), int64(os.Getpagesize()); fd != noDescriptor {
		from, to = from/page*page, (to+page-1)/page*page
		_ = unix.Fadvise(int(fd), from, to-from, unix.FADV_DONTNEED) // it is only advice
	}
}
