package datadir

import (
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const forcedFile = "forced" // docs/format/progress.md

// Forced reports whether the last start had --force-new-cluster.
func (d Dir) Forced() bool {
	_, err := d.fs().Stat(filepath.Join(d.member(), forcedFile))
	return !vfs.IsNotExist(err)
}

// SetForced stores whether this start has --force-new-cluster.
func (d Dir) SetForced(forced bool) error {
	switch {
	case forced == d.Forced():
		return nil
	case forced:
		return d.putMemberFile(forcedFile, "cairn forced 1\n")
	}
	if err := d.fs().Remove(filepath.Join(d.member(), forcedFile)); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs(), d.member())
}
