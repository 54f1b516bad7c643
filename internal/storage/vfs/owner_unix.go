//go:build unix

package vfs

import (
	"os"
	"syscall"
)

func ownerOf(paths []string) owner {
	if os.Geteuid() != 0 {
		return owner{}
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			if s, ok := info.Sys().(*syscall.Stat_t); ok && s.Uid != 0 {
				return owner{int(s.Uid), int(s.Gid)}
			}
		}
	}
	return owner{}
}
