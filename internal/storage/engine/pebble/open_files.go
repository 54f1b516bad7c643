package pebble

import (
	"sync"
	"sync/atomic"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// openFiles is a file system that knows its open files. Pebble leaves some open after a failure,
// and Windows would then not delete the directory.
type openFiles struct {
	vfs.FS
	all sync.Map // the keys are *openFile
}

type openFile struct {
	vfs.File
	of      *openFiles
	closing atomic.Bool
	closed  chan struct{}
}

// Close implements vfs.File. A second call only waits for the first.
func (f *openFile) Close() error {
	if f.closing.Swap(true) {
		<-f.closed
		return nil
	}
	defer close(f.closed)
	defer f.of.all.Delete(f)
	return f.File.Close()
}

func (o *openFiles) closeAll() {
	for f := range o.all.Range {
		_ = f.(*openFile).Close() // the caller reports the failure that has left it open
	}
}

func (o *openFiles) add(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	open := &openFile{File: f, of: o, closed: make(chan struct{})}
	o.all.Store(open, nil)
	return open, nil
}

// Unwrap implements vfs.FS.
func (o *openFiles) Unwrap() vfs.FS { return o.FS }

// Create implements vfs.FS.
func (o *openFiles) Create(name string, c vfs.WriteCategory) (vfs.File, error) {
	return o.add(o.FS.Create(name, c))
}

// Open implements vfs.FS.
func (o *openFiles) Open(name string, opts ...pvfs.OpenOption) (vfs.File, error) {
	return o.add(o.FS.Open(name, opts...))
}

// OpenDir implements vfs.FS.
func (o *openFiles) OpenDir(name string) (vfs.File, error) { return o.add(o.FS.OpenDir(name)) }
