//go:build unix && !aix && !solaris

package snapshot

import (
	"os"
	"syscall"
)

// hold locks a file. If somebody else has done so, it waits or fails. The lock also ends with the
// process.
func hold(path string, wait bool) (release func(), ok bool) {
	f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW, 0) // NFS locks only for writers
	if err != nil {
		return func() {}, false
	}
	how := syscall.LOCK_EX
	if !wait {
		how |= syscall.LOCK_NB
	}
	if syscall.Flock(int(f.Fd()), how) != nil {
		_ = f.Close()
		return func() {}, false
	}
	return func() { _ = f.Close() }, true
}
