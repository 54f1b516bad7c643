//go:build unix

package render

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"syscall"

	"github.com/cairn-kv/cairn/internal/base/errno"
)

func accessOf(info fs.FileInfo) access {
	stat := info.Sys().(*syscall.Stat_t)
	return access{info.Mode().Perm(), int(stat.Uid), int(stat.Gid)}
}

// setAccess returns what the file has got. As confd does, it goes on if the process may not set the
// owner or the group: the same folder serves root, and a container without root.
func setAccess(f *os.File, want access) (access, error) {
	for _, err := range []error{f.Chown(-1, want.gid), f.Chmod(want.mode), f.Chown(want.uid, -1)} {
		if err != nil && !errors.Is(err, fs.ErrPermission) && !errno.IsInvalid(err) {
			return access{}, err
		}
	}
	info, err := f.Stat()
	if err != nil {
		return access{}, err
	}
	return accessOf(info), nil
}

func shellCommand(ctx context.Context, line string) *exec.Cmd {
	return exec.CommandContext(ctx, "/bin/sh", "-c", line)
}
