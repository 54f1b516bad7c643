package datadir

import (
	"path/filepath"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const forcedFile = "forced" // docs/format/progress.md

// Forced reports whether the last start had --force-new-cluster.
func (d Dir) Forced() bool {
	_, err := d.fs().Stat(filepath.Join(d.member(), forcedFile))
	return !vfs.IsNotExist(err)
}

// ForcedBefore reports whether the last start had --force-new-cluster, and began before a time.
func (d Dir) ForcedBefore(t time.Time) bool {
	info, err := d.fs().Stat(filepath.Join(d.member(), forcedFile))
	return err == nil && info.ModTime().Before(t)
}

// SetForced stores whether this start has --force-new-cluster.
func (d Dir) SetForced(forced bool) error {
	switch {
	case forced:
		return d.putMemberFile(forcedFile, "cairn forced 1\n")
	case !d.Forced():
		return nil
	}
	if err := d.fs().Remove(filepath.Join(d.member(), forcedFile)); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs(), d.member())
}
