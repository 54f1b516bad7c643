package measure

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"
)

// cachedDatabase returns how many bytes of a server's database are in the page cache. etcd maps its
// file, so its resident memory has some of these bytes, too. That of cairn has none.
func cachedDatabase(dataDir string) (bytes int64, err error) {
	for _, pattern := range []string{"member/snap/db", "member/db*/*"} { // etcd, cairn
		files, err := filepath.Glob(filepath.Join(dataDir, pattern))
		if err != nil {
			return 0, err
		}
		for _, file := range files {
			n, err := cachedFile(file)
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // a merge has just deleted it
				return 0, err
			}
			bytes += n
		}
	}
	return bytes, nil
}

func cachedFile(path string) (bytes int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return 0, err
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_NONE, unix.MAP_SHARED)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, unix.Munmap(mapped)) }()

	page := os.Getpagesize()
	pages := make([]byte, (len(mapped)+page-1)/page)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])),
		uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		return 0, errno
	}
	for _, state := range pages {
		bytes += int64(state&1) * int64(page)
	}
	return bytes, nil
}
