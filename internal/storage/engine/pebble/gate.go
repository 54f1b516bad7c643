package pebble

import (
	"errors"
	"io"
	"os"
	"sync"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// gate is the file system that pebble gets. After a final failure it lets no change through, and
// ends the goroutines that try: what they know in memory is not what is on disk. They would write a
// list of tables without some of the files, or delete files that are in the list.
type gate struct {
	vfs.FS
	fail *failure
}

// Unwrap implements vfs.FS.
func (g gate) Unwrap() vfs.FS { return g.FS }

func (g gate) file(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return gateFile{f, g}, nil
}

// Create implements vfs.FS.
func (g gate) Create(name string, c vfs.WriteCategory) (vfs.File, error) {
	g.fail.stopDead()
	return g.file(g.FS.Create(name, c))
}

// OpenDir implements vfs.FS.
func (g gate) OpenDir(name string) (vfs.File, error) { return g.file(g.FS.OpenDir(name)) }

// OpenReadWrite implements vfs.FS.
func (g gate) OpenReadWrite(
	name string, c vfs.WriteCategory, opts ...pvfs.OpenOption,
) (vfs.File, error) {
	g.fail.stopDead()
	return g.file(g.FS.OpenReadWrite(name, c, opts...))
}

// Link implements vfs.FS.
func (g gate) Link(from, to string) error {
	g.fail.stopDead()
	return g.FS.Link(from, to)
}

// Rename implements vfs.FS.
func (g gate) Rename(from, to string) error {
	g.fail.stopDead()
	return g.FS.Rename(from, to)
}

// ReuseForWrite implements vfs.FS.
func (g gate) ReuseForWrite(from, to string, c vfs.WriteCategory) (vfs.File, error) {
	g.fail.stopDead()
	return g.file(g.FS.ReuseForWrite(from, to, c))
}

// Remove implements vfs.FS.
func (g gate) Remove(name string) error {
	g.fail.stopDead()
	return g.FS.Remove(name)
}

// RemoveAll implements vfs.FS.
func (g gate) RemoveAll(name string) error {
	g.fail.stopDead()
	return g.FS.RemoveAll(name)
}

// gateFile is a file that pebble writes.
type gateFile struct {
	vfs.File
	gate gate
}

// Write implements vfs.File.
func (f gateFile) Write(b []byte) (int, error) {
	f.gate.fail.stopDead()
	return f.File.Write(b)
}

// WriteAt implements vfs.File.
func (f gateFile) WriteAt(b []byte, at int64) (int, error) {
	f.gate.fail.stopDead()
	return f.File.WriteAt(b, at)
}

// Sync implements vfs.File.
func (f gateFile) Sync() error {
	f.gate.fail.stopDead()
	err := f.File.Sync()
	if errors.Is(err, os.ErrClosed) {
		f.gate.fail.stopDead() // by closeAll; pebble would panic
	}
	return err
}

// SyncData implements vfs.File.
func (f gateFile) SyncData() error {
	f.gate.fail.stopDead()
	return f.File.SyncData()
}

// SyncTo implements vfs.File.
func (f gateFile) SyncTo(length int64) (full bool, err error) {
	f.gate.fail.stopDead()
	return f.File.SyncTo(length)
}

// lockKeeper keeps the lock of a directory, so that it can be released although pebble holds it.
type lockKeeper struct {
	vfs.FS
	lock io.Closer
	once sync.Once
	err  error
}

// Lock implements vfs.FS.
func (k *lockKeeper) Lock(name string) (io.Closer, error) {
	lock, err := k.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	k.lock = lock
	return k, nil
}

// Close releases the lock. Further calls do nothing.
func (k *lockKeeper) Close() error {
	k.once.Do(func() { k.err = k.lock.Close() })
	return k.err
}
