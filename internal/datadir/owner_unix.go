//go:build unix

package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// SameOwner gives directories and everything in them to the owner of a file. It does nothing unless
// root runs the process.
func SameOwner(as string, dirs ...string) error {
	fi, err := os.Stat(as)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner, ok := fi.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		if err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			return os.Lchown(path, int(owner.Uid), int(owner.Gid))
		}); err != nil {
			return err
		}
	}
	return nil
}
