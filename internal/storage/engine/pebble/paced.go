package pebble

import (
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/pace"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A flush or a merge pauses only while it writes more than lightCommits times as many bytes as the
// commits do. So it runs at full speed under a heavy load.
const lightCommits = 16

// pacedFS writes the tables of flushes and merges in large pieces, and pauses between them.
// Otherwise a merge would keep a processor and the disk busy for seconds.
type pacedFS struct {
	vfs.FS
	committed func() uint64 // bytes so far

	mu    sync.Mutex
	pacer pace.Pacer // of all tables: a merge may write many small ones
}

func newPacedFS(fs vfs.FS, committed func() uint64) *pacedFS {
	return &pacedFS{FS: fs, committed: committed, pacer: pace.New(committed)}
}

func (p *pacedFS) pause(began time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pacer.Pause(began)
}

// Unwrap implements vfs.FS.
func (p *pacedFS) Unwrap() vfs.FS { return p.FS }

// Create implements vfs.FS.
func (p *pacedFS) Create(name string, c vfs.WriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, c)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return &pacedFile{File: f, fs: p, before: p.committed(), began: time.Now()}, nil
}

// pacedFile is a new table. Pebble only appends to it.
type pacedFile struct {
	vfs.File
	next    piece
	err     error // of the first write that has failed
	written uint64
	fs      *pacedFS
	before  uint64    // the result of committed when the file was made
	began   time.Time // when the work on the next piece began
}

// Write implements vfs.File.
func (f *pacedFile) Write(p []byte) (int, error) {
	if f.err != nil || f.next.add(p, f.flushAndPause) != nil {
		return 0, f.err
	}
	return len(p), nil
}

func (f *pacedFile) flushAndPause() error {
	err := f.flush()
	pause := f.fs.pause(f.began)
	if (f.fs.committed()-f.before)*lightCommits < f.written {
		time.Sleep(pause)
	}
	f.began = time.Now()
	return err
}

func (f *pacedFile) flush() error {
	if f.next.used > 0 {
		f.written += uint64(f.next.used)
		f.err = f.next.take().writeTo(f.File)
	}
	return f.err
}

// Sync implements vfs.File.
func (f *pacedFile) Sync() error { return errors.Join(f.flush(), f.File.Sync()) }

// SyncData implements vfs.File.
func (f *pacedFile) SyncData() error { return errors.Join(f.flush(), f.File.SyncData()) }

// SyncTo implements vfs.File. Bytes in the buffer are not synced.
func (f *pacedFile) SyncTo(length int64) (full bool, err error) {
	full, err = f.File.SyncTo(length)
	return full && f.next.used == 0, err
}

// Close implements vfs.File.
func (f *pacedFile) Close() error { return errors.Join(f.flush(), f.File.Close()) }
