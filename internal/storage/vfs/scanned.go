package vfs

import "github.com/cairn-kv/cairn/internal/storage/diskqueue"

// Scanned returns a file whose reads give way to a log on the same disk. One goroutine reads it in
// order, with ReadAt. debt may be nil.
func Scanned(f File, debt func() diskqueue.Debt) File {
	cursor := diskqueue.NewCursor(f, debt)
	if !cursor.Queued() {
		return f
	}
	info, err := f.Stat()
	if err != nil {
		return f
	}
	return scannedFile{File: f, readAhead: cursor.ReadAhead, size: info.Size()}
}

type scannedFile struct {
	File
	readAhead func(from, to, size int64)
	size      int64
}

// ReadAt implements File.
func (f scannedFile) ReadAt(p []byte, at int64) (int, error) {
	f.readAhead(at, at+int64(len(p)), f.size)
	return f.File.ReadAt(p, at)
}
