package datadir

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// lockFile is in the directory of a log, and in that of a database.
const lockFile = "LOCK"

var errInUse = errors.New("is in use by another process")

type noLock struct{}

func (noLock) Close() error { return nil }

// reading is a file system that makes no lock file: where there is none, no member runs.
type reading struct{ vfs.FS }

func (r reading) Lock(name string) (io.Closer, error) {
	found, err := layout.Exists(r.FS, name)
	if err != nil {
		return nil, err
	}
	if !found {
		return noLock{}, nil
	}
	lock, err := r.FS.Lock(name)
	if errno.IsReadOnly(err) {
		return noLock{}, nil
	}
	return lock, err
}

// openReadOnly opens a database without a change to its directory.
func openReadOnly(fs vfs.FS, dir string, openFiles int) (*pebble.Engine, error) {
	return pebble.Open(reading{fs}, dir, pebble.Options{ReadOnly: true, OpenFiles: openFiles})
}

// lockLog keeps the member from starting, and fails if it runs.
func (d Scanned) lockLog() (io.Closer, error) {
	lock, err := reading{d.fs()}.Lock(filepath.Join(d.Log, lockFile))
	if err != nil {
		return nil, wal.LockError(d.Log, err)
	}
	return lock, nil
}

// lockNames lets one process at a time rename what is in the data directory.
func (d Dir) lockNames() (io.Closer, error) {
	dir, p := filepath.Clean(d.Path), d.probe()
	if p.KeepsName(d.etcdMember()) { // two containers may share only this directory
		dir = d.etcdMember()
	}
	if err := p.Err(); err != nil {
		return nil, err
	}
	f, err := d.fs().OpenDir(dir)
	if err != nil {
		return nil, err
	}
	lock, err := lockDirectory(d.fs(), f, filepath.Join(dir, layout.NamesLock))
	if errors.Is(err, errInUse) {
		err = fmt.Errorf("cairn: %s %w", d.Path, err)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return lock, nil
}

// release closes a lock, if there is one, and forgets it.
func release(lock *io.Closer) {
	if *lock != nil {
		_ = (*lock).Close() // nothing was written
		*lock = nil
	}
}
