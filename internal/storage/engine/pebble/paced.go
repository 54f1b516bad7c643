package pebble

import (
	"errors"
	"slices"
	"strings"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// flushCategory is pebble's label for the tables of a flush.
const flushCategory vfs.WriteCategory = "pebble-memtable-flush"

// pacedFS sends flushes, merges and long scans through the queue of their disk.
type pacedFS struct {
	vfs.FS
	debts *debtLedger
}

// Unwrap implements vfs.FS.
func (p pacedFS) Unwrap() vfs.FS { return p.FS }

// Open implements vfs.FS. Pebble opens a table again for each merge and each long scan, and asks
// the kernel to read far ahead. The queue reads ahead in its place.
func (p pacedFS) Open(name string, opts ...pvfs.OpenOption) (vfs.File, error) {
	f, err := p.FS.Open(name, opts...)
	if err != nil || !slices.Contains(opts, pvfs.SequentialReadsOption) {
		return f, err
	}
	return vfs.Scanned(f, p.debts.mergeDebt), nil
}

// Create implements vfs.FS.
func (p pacedFS) Create(name string, c vfs.WriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, c)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	if c == flushCategory {
		return &pacedFile{File: vfs.Bulk(f, p.debts.flushDebt), wrote: func(int) {}}, nil
	}
	return &pacedFile{File: vfs.Bulk(f, p.debts.mergeDebt), wrote: p.debts.merged}, nil
}

// pacedFile is a new table. Pebble only appends to it.
type pacedFile struct {
	vfs.File
	next  piece
	err   error // of the first write that has failed
	wrote func(bytes int)
}

// Write implements vfs.File.
func (f *pacedFile) Write(p []byte) (int, error) {
	if f.err != nil || f.next.add(p, f.flush) != nil {
		return 0, f.err
	}
	return len(p), nil
}

func (f *pacedFile) flush() error {
	if f.next.used > 0 {
		f.wrote(f.next.used)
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
