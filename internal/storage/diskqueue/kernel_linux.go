package diskqueue

import (
	"errors"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

func deviceOf(f File) (device uint64, known bool) {
	var st unix.Stat_t
	err := unix.Fstat(int(f.Fd()), &st)
	return uint64(st.Dev), err == nil
}

// writeBack costs the disk one request. A sync would also commit the journal of the file system.
func writeBack(f File, at, n int64) error {
	fd := int(f.Fd())
	if !ignoresRanges(fd) {
		switch err := unix.SyncFileRange(fd, at, n, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT); err {
		case unix.ENOSYS, unix.EOPNOTSUPP, unix.EPERM, unix.EINVAL, unix.EINTR:
			// Some sandboxes lack the call.
		default:
			return os.NewSyscallError("sync_file_range", err)
		}
	}
	// Without this, the whole file would reach the disk in one burst.
	for {
		if err := unix.Fdatasync(fd); !errors.Is(err, unix.EINTR) {
			return os.NewSyscallError("fdatasync", err)
		}
	}
}

// ignoresRanges reports whether sync_file_range succeeds and writes nothing. These file systems do
// not keep their data in the page cache of the open file.
func ignoresRanges(fd int) bool {
	const zfsMagic = 0x2fc12fc1
	var st unix.Statfs_t
	err := unix.Fstatfs(fd, &st)
	return err == nil && (st.Type == unix.OVERLAYFS_SUPER_MAGIC || st.Type == zfsMagic)
}

// isCached is also true if the kernel cannot tell.
func isCached(f File, at, n int64) bool {
	mapped, err := unix.Mmap(int(f.Fd()), at, int(n), unix.PROT_NONE, unix.MAP_SHARED)
	if err != nil {
		return true
	}
	defer func() { _ = unix.Munmap(mapped) }()
	pages := make([]byte, (int(n)+os.Getpagesize()-1)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(n),
		uintptr(unsafe.Pointer(&pages[0])))
	return errno != 0 || !slices.ContainsFunc(pages, func(state byte) bool { return state&1 == 0 })
}

// readIn asks for exactly one range, and waits for its last byte.
func readIn(f File, at, n int64) error {
	// Linux silently cuts each advice down to the read-ahead or the largest request of the device.
	for done := int64(0); done < n; done += MinPiece {
		err := unix.Fadvise(int(f.Fd()), at+done, min(MinPiece, n-done), unix.FADV_WILLNEED)
		if err != nil {
			return err
		}
	}
	_, err := unix.Pread(int(f.Fd()), make([]byte, 1), at+n-1)
	return err
}
