//go:build unix

package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// SameOwner gives directories and everything in them to the owner of a file. It does nothing unless
// root runs the process, and the file is that of another user.
func SameOwner(as string, dirs ...string) error {
	fi, err := os.Stat(as)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner, ok := fi.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 { // a volume below a directory of root may be that of a service
		return nil
	}
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		if err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if info, err := e.Info(); err == nil { // the directory above a volume may be read-only
				if s := info.Sys().(*syscall.Stat_t); s.Uid == owner.Uid && s.Gid == owner.Gid {
					return nil
				}
			}
			return os.Lchown(path, int(owner.Uid), int(owner.Gid))
		}); err != nil {
			return err
		}
	}
	return nil
}
