package vfs

import (
	"context"
	"errors"
	"io"
	"unsafe"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
)

const (
	// directAlignment is a multiple of the sector of each disk. A read past the page cache needs
	// that for its offset, its length and its memory.
	directAlignment = 4096
	uncachedPiece   = 8 * diskqueue.MinPiece
)

// Verifier keeps files that have checksums. One call runs at a time.
type Verifier interface {
	// Verify checks all files that the next start needs.
	Verify(*UncachedReader) error
}

// UncachedReader reads what the disk has, and neither uses nor fills the page cache. Where the
// system cannot do that, it reads through the cache. Its reads give way to a log on the same disk.
// One goroutine uses it, for one file at a time.
type UncachedReader struct {
	ctx    context.Context
	debt   func() diskqueue.Debt
	buffer []byte
}

// NewUncachedReader returns a reader whose reads fail when the context ends. debt may be nil.
func NewUncachedReader(ctx context.Context, debt func() diskqueue.Debt) *UncachedReader {
	if debt == nil {
		debt = func() diskqueue.Debt { return 0 }
	}
	return &UncachedReader{ctx: ctx, debt: debt}
}

// Err returns the error of the context. A read that has failed with it says nothing about a file.
func (r *UncachedReader) Err() error { return r.ctx.Err() }

// Open opens a file for ReadAt.
func (r *UncachedReader) Open(fs FS, path string) (*UncachedFile, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &UncachedFile{File: f, reader: r, queue: diskqueue.Of(f), size: info.Size(),
		direct: setDirect(f, true)}, nil
}

// room returns n bytes of aligned memory, which the next call reuses.
func (r *UncachedReader) room(n int64) []byte {
	if int64(len(r.buffer)) < n {
		all := make([]byte, n+directAlignment)
		skip := -uintptr(unsafe.Pointer(&all[0])) % directAlignment
		r.buffer = all[skip:][:n]
	}
	return r.buffer[:n]
}

// UncachedFile is a file of an UncachedReader.
type UncachedFile struct {
	File
	reader *UncachedReader
	queue  *diskqueue.Queue
	size   int64
	direct bool

	piece   []byte // of the last read
	pieceAt int64
}

// Size returns the size that the file had when it was opened. ReadAt ends there.
func (f *UncachedFile) Size() int64 { return f.size }

// Limit lets the file end earlier. Then no read waits for the part to which somebody writes.
func (f *UncachedFile) Limit(size int64) { f.size = min(f.size, size) }

// ReadAt implements File.
func (f *UncachedFile) ReadAt(p []byte, offset int64) (n int, _ error) {
	for n < len(p) {
		at := offset + int64(n)
		if at < 0 || at >= f.size {
			return n, io.EOF
		}
		if at < f.pieceAt || at >= f.pieceAt+int64(len(f.piece)) {
			if err := f.readPiece(at); err != nil {
				return n, err
			}
		}
		n += copy(p[n:], f.piece[at-f.pieceAt:])
	}
	return n, nil
}

// readPiece reads the piece that has an offset. The last piece of a file is a whole one, too,
// because a table is read backwards from its end.
func (f *UncachedFile) readPiece(offset int64) error {
	if err := f.reader.Err(); err != nil {
		return err
	}
	debt := f.reader.debt()
	end := (f.size + directAlignment - 1) / directAlignment * directAlignment
	length := min(f.queue.Piece(debt), uncachedPiece, end)
	from := min(offset-offset%directAlignment, end-length)
	room, wanted := f.reader.room(length), min(length, f.size-from)

	f.piece = nil
	return f.queue.Do(debt, func() error {
		n, err := f.File.ReadAt(room, from)
		if int64(n) < wanted && f.direct && errno.IsInvalid(err) {
			// The file system has accepted the flag, but has other rules for such reads.
			f.direct = !setDirect(f.File, false)
			n, err = f.File.ReadAt(room, from)
		}
		if int64(n) >= wanted { // the room may reach beyond the end of the file
			f.piece, f.pieceAt = room[:wanted], from
			return nil
		}
		if err == nil || err == io.EOF {
			return io.ErrUnexpectedEOF
		}
		return err
	})
}
