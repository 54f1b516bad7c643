package pebble

import (
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/cairn-kv/cairn/internal/base/slowlock"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// openTable is a table with a reader outside of pebble. One read uses it at a time.
type openTable struct {
	path   string
	file   vfs.File
	reader *sstable.Reader
}

func (t *openTable) close() { _ = errors.Join(t.reader.Close(), t.file.Close()) } // it only read

// idleTables keeps tables open between two reads. To open one takes longer than to read a record.
// An idle table has no pin, so it does not delay the removal of its file: that closes it.
type idleTables struct {
	mu     slowlock.Mutex
	most   int
	tables []*openTable // the longest idle one first
}

// take returns an idle table, or nil. The caller must have pinned the file.
func (d *idleTables) take(path string) *openTable {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, t := range slices.Backward(d.tables) {
		if t.path == path {
			d.tables = slices.Delete(d.tables, i, i+1)
			return t
		}
	}
	return nil
}

// keep makes a table idle. The caller must still have its pin.
func (d *idleTables) keep(t *openTable) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tables = append(d.tables, t)
	if len(d.tables) > d.most {
		d.tables[0].close() // under the lock, so that a removal of its file waits
		d.tables = slices.Delete(d.tables, 0, 1)
	}
}

// closeFile closes the idle tables of a file that has no pin, and can get none.
func (d *idleTables) closeFile(path string) {
	for t := d.take(path); t != nil; t = d.take(path) {
		t.close()
	}
}

// closeAll also lets keep close each later table: after a final failure, reads can outlast Close.
func (d *idleTables) closeAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range d.tables {
		t.close()
	}
	d.tables, d.most = nil, 0
}
