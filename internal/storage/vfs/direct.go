package vfs

import (
	"errors"
	"io"
	"os"
	"syscall"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// directBlock is the alignment of a direct write: of its position, its size and its memory.
	directBlock = 4 << 10
	// maxDirect is the size of the largest direct write.
	maxDirect = 1 << 20
)

// Direct returns a file system for files that nobody reads soon. It is fs, but WriteAt goes around
// the page cache where it can, which saves the kernel much work. The data is still durable only
// after a sync. Only a Gradual has direct writes; any other file system is returned as it is.
//
// WriteAt may overwrite the rest of its last block with zeros.
func Direct(fs FS) FS {
	if g, ok := fs.(*Gradual); ok {
		return directFS{g}
	}
	return fs
}

type directFS struct{ *Gradual }

func (d directFS) Create(name string, c WriteCategory) (File, error) {
	f, err := d.Gradual.Create(name, c)
	return withDirect(name, f, err)
}

func (d directFS) OpenReadWrite(name string, c WriteCategory, o ...vfs.OpenOption) (File, error) {
	f, err := d.Gradual.OpenReadWrite(name, c, o...)
	return withDirect(name, f, err)
}

func withDirect(name string, f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	if direct := openDirect(name); direct != nil {
		return &directFile{File: f, direct: direct}, nil
	}
	return f, nil
}

// directFile writes whole blocks. So each write repeats the start of the block in which it begins.
type directFile struct {
	File
	direct *os.File // the same file without the page cache; nil if the file system refuses that
	size   int64    // the file has at least this size
	buf    []byte   // aligned; it begins with the bytes of the last block that come before end
	end    int64    // of the last direct write; 0 if buf has nothing of the file
}

// WriteAt implements File.
func (f *directFile) WriteAt(p []byte, at int64) (n int, err error) {
	for n < len(p) && f.fits(at+int64(len(p))) {
		from := at + int64(n)
		part := p[n:min(len(p), n+maxDirect-int(from%directBlock))]
		switch err := f.writeBlocks(part, from); {
		case err == nil:
			n += len(part)
		case errors.Is(err, syscall.EINVAL):
			_ = f.closeDirect()
		default:
			return n, err
		}
	}
	if n == len(p) {
		return n, nil
	}
	f.end = 0
	more, err := f.File.WriteAt(p[n:], at+int64(n))
	return n + more, err
}

// fits reports whether a direct write may end at a position. Its last block must not make the file
// longer than a plain write would.
func (f *directFile) fits(end int64) bool {
	if f.direct == nil {
		return false
	}
	if wholeBlocks(end) > f.size {
		if info, err := f.Stat(); err == nil {
			f.size = info.Size()
		}
	}
	return end == wholeBlocks(end) || wholeBlocks(end) <= f.size
}

func wholeBlocks(n int64) int64 { return (n + directBlock - 1) &^ (directBlock - 1) }

func (f *directFile) writeBlocks(p []byte, at int64) error {
	if at%directBlock == 0 && len(p)%directBlock == 0 && gapToBlock(p) == 0 { // no copy is needed
		f.end = 0
		_, err := f.direct.WriteAt(p, at)
		return err
	}
	before := int(at % directBlock)
	used := before + len(p)
	size := int(wholeBlocks(int64(used)))
	if size > len(f.buf) {
		larger := alignedBytes(min(2*size, maxDirect))
		copy(larger, f.buf)
		f.buf = larger
	}
	known := at == f.end
	if f.end = 0; !known && before > 0 {
		n, err := f.ReadAt(f.buf[:before], at-int64(before))
		if err != nil && err != io.EOF {
			return err
		}
		clear(f.buf[n:before])
	}
	copy(f.buf[before:], p)
	clear(f.buf[used:size])
	if _, err := f.direct.WriteAt(f.buf[:size], at-int64(before)); err != nil {
		return err
	}
	copy(f.buf, f.buf[used-used%directBlock:used])
	f.end = at + int64(len(p))
	return nil
}

func alignedBytes(n int) []byte {
	b := make([]byte, n+directBlock)
	return b[gapToBlock(b):][:n]
}

// gapToBlock returns the index of the first byte of b whose address is aligned.
func gapToBlock(b []byte) uintptr { return -uintptr(unsafe.Pointer(&b[0])) % directBlock }

// Write implements File.
func (f *directFile) Write(p []byte) (int, error) {
	f.end = 0
	return f.File.Write(p)
}

// Close implements File.
func (f *directFile) Close() error { return errors.Join(f.closeDirect(), f.File.Close()) }

func (f *directFile) closeDirect() error {
	if f.direct == nil {
		return nil
	}
	direct := f.direct
	f.direct = nil
	return direct.Close()
}
