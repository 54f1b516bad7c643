package datadir

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// targetLock keeps other processes out of the directory in which a restore, a backup or an export
// makes a member. Take it before making the staging directory: a member that waits there would take
// that directory for an interrupted run, and another run would delete it.
type targetLock struct {
	fs      vfs.FS
	names   io.Closer
	missing []string // directories that were not there, the inner ones first
}

// lockTarget makes the directory if it is missing, and locks it.
func (d Scanned) lockTarget(fs vfs.FS) (targetLock, error) {
	missing, err := d.missing()
	if err != nil {
		return targetLock{}, err
	}
	lock := targetLock{fs: fs, missing: missing}
	err = MakeDir(fs, filepath.Dir(d.Staging.Path))
	if err == nil {
		lock.names, err = d.lockNames()
	}
	if err == nil {
		return lock, nil
	}
	if errors.Is(err, errInUse) { // the other process needs the directories, so they stay
		return targetLock{}, fmt.Errorf("%w: let it end, or choose another directory", err)
	}
	lock.abandon()
	return targetLock{}, err
}

// lockAndPlan is lockTarget, and then decides again: another run may have ended before the lock.
func (d Scanned) lockAndPlan(fs vfs.FS, op layout.Operation) (Scanned, targetLock, error) {
	lock, err := d.lockTarget(fs)
	if err != nil {
		return d, lock, err
	}
	now, _, err := d.plan(op)
	if err != nil {
		lock.abandon()
	}
	return now, lock, err
}

func (l *targetLock) release() { release(&l.names) }

// abandon ends a run that has failed. It deletes the empty directories that the run has made.
func (l *targetLock) abandon() {
	l.release() // Windows cannot delete an open directory
	removeEmpty(l.fs, l.missing)
}
