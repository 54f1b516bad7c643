package release

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// archives is the directory of this package, in which its tests run. The fixtures cannot be
// embedded, because testdata is a module of its own.
var archives = os.DirFS(".")

// Fixtures returns the names of all fixtures, such as "bc8fa494/killed".
func Fixtures() []string {
	names, _ := fs.Glob(archives, "testdata/*/*.tar.gz") // the pattern is valid
	for i, name := range names {
		names[i] = strings.TrimSuffix(strings.TrimPrefix(name, "testdata/"), ".tar.gz")
	}
	return names
}

// Unpack writes a fixture into dir: the data directory "data", the file "backup.db", or "archive"
// and "archive.key". A standby has "data" and "archive.key".
// The file "answers.json" has what the release has answered.
// The password of the user root is "root".
func Unpack(fixture, dir string) error {
	packed, err := fs.ReadFile(archives, "testdata/"+fixture+".tar.gz")
	if err != nil {
		return err
	}
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	for files := tar.NewReader(plain); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := unpackFile(filepath.Join(dir, h.Name), h, files); err != nil {
			return err
		}
	}
}

// unpackFile leaves holes in place of zeros: most of a log is space that it has reserved.
func unpackFile(path string, h *tar.Header, content io.Reader) (err error) {
	if h.Typeflag == tar.TypeDir {
		return os.MkdirAll(path, h.FileInfo().Mode().Perm())
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, h.FileInfo().Mode().Perm())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Chtimes(path, h.ModTime, h.ModTime)) }()
	const size = 64 << 10
	block, zeros := make([]byte, size), make([]byte, size)
	for at := int64(0); at < h.Size; at += size {
		n, err := io.ReadFull(content, block[:min(size, h.Size-at)])
		if err == nil && !bytes.Equal(block[:n], zeros[:n]) {
			_, err = f.WriteAt(block[:n], at)
		}
		if err != nil {
			return err
		}
	}
	return f.Truncate(h.Size)
}
