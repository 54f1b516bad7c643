//go:build unix && !aix && !solaris

package snapshot

import (
	"os"
	"syscall"
)

// hold locks a file, unless somebody else has done so. The lock also ends with the process.
func hold(path string) (release func(), ok bool) {
	f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW, 0) // NFS locks only for writers
	if err != nil {
		return func() {}, false
	}
	if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		_ = f.Close()
		return func() {}, false
	}
	return func() { _ = f.Close() }, true
}
