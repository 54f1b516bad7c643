//go:build unix

package vfs

import "os"

func ownerOf(paths []string) owner {
	me := os.Geteuid()
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || statOf(info).Uid == 0 {
			continue
		}
		o := owner{user: int(statOf(info).Uid), group: int(statOf(info).Gid), shared: me != 0}
		if o.shared && (o.user == me || info.Mode()&0o020 == 0) {
			break
		}
		return o
	}
	return owner{}
}
