package backupfile

import (
	"archive/zip"
	"bufio"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

// headBytes has room for both meta pages of a database, with the largest page size.
const headBytes = 128 << 10

// openDatabase opens a plain, an encrypted or a compressed file.
func (f *File) openDatabase(
	ctx context.Context, size int64, keyFile string,
) (*snapshot.File, error) {
	db, plainErr := archive.OpenBackup(f.path, keyFile)
	if !errors.Is(plainErr, snapshot.ErrNotDatabase) {
		return db, plainErr
	}
	packed, err := os.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = packed.Close() }()
	progress := f.progress("unpacking")
	defer progress.Clear()
	in, err := decompress(reportingReader{packed, func(offset int64) error {
		progress.Set(100 * offset / max(size, 1))
		return ctx.Err()
	}}, size)
	if err == nil && in == nil {
		return nil, plainErr
	}
	if err == nil {
		db, err = unpack(f.path+" (unpacked)", in)
	}
	_, ofSystem := errors.AsType[*os.PathError](err)
	switch {
	case err == nil || ofSystem || ctx.Err() != nil:
	case errors.Is(err, snapshot.ErrEncrypted):
		err = fmt.Errorf("%s is an encrypted backup that was compressed afterwards: unpack it "+
			"first, and give the result with --archive-key-file", f.path)
	case errors.Is(err, errSeveralFiles):
		err = fmt.Errorf("%s: %w", f.path, err)
	case !errors.Is(err, snapshot.ErrNotDatabase) && !errors.Is(err, snapshot.ErrDamaged):
		err = f.damaged("it cannot be unpacked: %v", err)
	}
	return db, err
}

// reportingReader tells where it reads. An error of report fails the read.
type reportingReader struct {
	file   io.ReaderAt
	report func(offset int64) error
}

func (r reportingReader) ReadAt(p []byte, offset int64) (int, error) {
	if err := r.report(offset); err != nil {
		return 0, err
	}
	return r.file.ReadAt(p, offset)
}

// decompress returns nil for a file that is not in one of its formats.
func decompress(packed io.ReaderAt, size int64) (io.Reader, error) {
	var magic [2]byte
	_, _ = packed.ReadAt(magic[:], 0) // a shorter file has no format
	switch string(magic[:]) {
	case "\x1f\x8b":
		in := bufio.NewReader(io.NewSectionReader(packed, 0, size))
		member, err := gzip.NewReader(in)
		return &paddedGzip{in, member}, err
	case "\x78\x01", "\x78\x5e", "\x78\x9c", "\x78\xda":
		return zlib.NewReader(io.NewSectionReader(packed, 0, size))
	case "PK":
		return onlyFileOfZip(packed, size)
	}
	return nil, nil
}

// paddedGzip accepts zeros after the last member, as gzip does. Tapes and dd add them.
type paddedGzip struct {
	in     *bufio.Reader
	member *gzip.Reader
}

func (g *paddedGzip) Read(p []byte) (int, error) {
	g.member.Multistream(false)
	n, err := g.member.Read(p)
	if !errors.Is(err, io.EOF) {
		return n, err
	}
	next, err := g.in.Peek(1)
	if err != nil || next[0] == 0 {
		return n, cmp.Or(err, io.EOF)
	}
	return n, g.member.Reset(g.in)
}

var errSeveralFiles = errors.New("a zip file must contain only the snapshot")

func onlyFileOfZip(packed io.ReaderAt, size int64) (io.Reader, error) {
	list, err := zip.NewReader(packed, size)
	if err != nil {
		return nil, err
	}
	files := slices.DeleteFunc(list.File, func(f *zip.File) bool {
		return f.Mode().IsDir() || strings.HasPrefix(f.Name, "__MACOSX/")
	})
	if len(files) != 1 {
		return nil, fmt.Errorf("%w, and this one has %d files: unpack it first", errSeveralFiles,
			len(files))
	}
	return files[0].Open()
}

// unpack needs a temporary file, because the pages of a database lie in any order.
func unpack(name string, in io.Reader) (db *snapshot.File, err error) {
	file, err := os.CreateTemp("", "cairn-backup-")
	if err != nil {
		return nil, withSpaceAdvice(err)
	}
	_ = os.Remove(file.Name()) // a killed process leaves no values behind
	out := temporaryFile{file}
	defer func() {
		if err != nil {
			_ = out.Close()
		}
	}()
	head, err := io.Copy(out, io.LimitReader(in, headBytes))
	if err != nil {
		return nil, err
	}
	_, err = snapshot.OpenContent(name, out, head)
	if errors.Is(err, snapshot.ErrNotDatabase) { // another file must not fill the disk
		return nil, err
	}
	stated, err := snapshot.OpenContent(name, out, math.MaxInt64-snapshot.SumSize)
	if err != nil {
		return nil, err
	}

	rest, err := io.Copy(out, io.LimitReader(in, stated.Size()+snapshot.SumSize-head))
	if err != nil {
		return nil, err
	}
	unused, err := io.Copy(io.Discard, in) // the checksum of the packed file is at its end
	switch {
	case err != nil:
		return nil, err
	case unused == 0:
		return snapshot.OpenContent(name, out, head+rest)
	case (head+rest+unused)%sectorSize != 0:
		return nil, fmt.Errorf("%s: %w: it has %d bytes after its database", name,
			snapshot.ErrDamaged, unused)
	}
	return snapshot.OpenContent(name, out, stated.Size()) // a running etcd keeps spare pages
}

func withSpaceAdvice(err error) error {
	return fmt.Errorf("%w. Set TMPDIR to a directory with space for the unpacked file", err)
}

type temporaryFile struct{ file *os.File }

func (t temporaryFile) ReadAt(p []byte, at int64) (int, error) { return t.file.ReadAt(p, at) }

func (t temporaryFile) Write(p []byte) (int, error) {
	n, err := t.file.Write(p)
	if err != nil {
		err = withSpaceAdvice(err)
	}
	return n, err
}

func (t temporaryFile) Close() error {
	err := t.file.Close()
	_ = os.Remove(t.file.Name()) // Windows does not remove an open file
	return err
}
