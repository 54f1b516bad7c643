//go:build unix

package clustersecret

import (
	"os"
	"syscall"
)

func ownedByRoot(fi os.FileInfo) bool {
	s, ok := fi.Sys().(*syscall.Stat_t)
	return ok && s.Uid == 0
}
