package vfs

import (
	"time"

	"golang.org/x/sys/unix"
)

// Birth implements BirthKeeper. It trusts only ext4 and XFS, which store the birth in the inode. A
// network file system, FUSE or an overlay may make up another one at each mount.
func (osFS) Birth(name string) Birth {
	var system unix.Statfs_t
	if unix.Statfs(name, &system) != nil {
		return 0
	}
	if system.Type != unix.EXT4_SUPER_MAGIC && system.Type != unix.XFS_SUPER_MAGIC {
		return 0
	}
	var file unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &file)
	if err != nil || file.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return Birth(time.Unix(file.Btime.Sec, int64(file.Btime.Nsec)).UnixNano())
}
