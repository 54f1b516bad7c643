package vfs

import (
	"errors"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
)

// Bulk returns a new file whose writes give way to a log on the same disk. The caller writes it
// from its start to its end. debt may be nil.
func Bulk(f File, debt func() diskqueue.Debt) File {
	cursor := diskqueue.NewCursor(f, debt)
	if !cursor.Queued() {
		return f
	}
	return &bulkFile{File: f, writeBack: cursor.WriteBack, inTurn: cursor.Sync}
}

type bulkFile struct {
	File
	writeBack func(end int64) error // it keeps its first error
	inTurn    func(sync func() error) error
	end       int64
}

// Write implements File.
func (f *bulkFile) Write(p []byte) (int, error) { return f.WriteAt(p, f.end) }

// WriteAt implements File. It writes in small parts, because Linux caches a file in units as large
// as its writes, and sends only whole units to the disk.
func (f *bulkFile) WriteAt(p []byte, at int64) (written int, err error) {
	for written < len(p) && err == nil {
		var n int
		part := p[written:min(len(p), written+diskqueue.MinPiece)]
		n, err = f.File.WriteAt(part, at+int64(written))
		written += n
		f.end = at + int64(written)
		if err == nil {
			err = f.writeBack(f.end)
		}
	}
	return written, err
}

// SyncTo implements File. The queue decides when the bytes go to the disk.
func (f *bulkFile) SyncTo(int64) (full bool, err error) { return false, f.writeBack(f.end) }

// Sync implements File.
func (f *bulkFile) Sync() error { return f.sync(f.File.Sync) }

// SyncData implements File.
func (f *bulkFile) SyncData() error { return f.sync(f.File.SyncData) }

func (f *bulkFile) sync(sync func() error) error {
	return errors.Join(f.writeBack(f.end), f.inTurn(sync))
}
