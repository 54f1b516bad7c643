package pebble

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

var _ vfs.Verifier = (*Engine)(nil)

// Verify implements vfs.Verifier. It opens each file itself, so pebble's cache keeps its blocks.
// They may be the last sound copy. Commits go on meanwhile. Verify reports damage to the Monitor.
// It also returns the engine.Damage, unless that has a Drop.
func (e *Engine) Verify(disk *vfs.UncachedReader) error {
	if err := e.restoreMarkers(); err != nil {
		return err
	}
	for _, file := range e.catalog.sums() {
		path := e.fs.PathJoin(e.dir, file.name)
		fault, err := e.lastingFault(disk, path, file.verify)
		if err != nil {
			return err
		}
		if fault != nil && e.catalog.has(file.name) {
			return e.monitor.Report(&engine.Damage{Cause: fmt.Errorf("%s: %w", path, fault)})
		}
	}

	tables, err := e.tables(allKeys)
	if err != nil {
		return err
	}
	verified := map[string]bool{} // after an excision, tables can share a file
	for _, table := range tables {
		path := e.fs.PathJoin(e.dir, table.BackingSSTNum.String()+".sst")
		if verified[path] {
			continue
		}
		verified[path] = true
		fault, err := e.lastingFault(disk, path, e.verifyTable)
		if fault != nil {
			err = e.reportTable(&table, path, fault)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *Engine) restoreMarkers() error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	missing, err := e.markers.restore()
	if log := e.warnings.log; err == nil && len(missing) > 0 && log != nil {
		log.Warn("empty files of the database were missing, and are made again: keep programs "+
			"that delete files away from the data directory", "files", missing)
	}
	return err
}

// lastingFault verifies a file twice if it has to: one failed read must not cost the member its
// data. err is a failure that says nothing about the file.
func (e *Engine) lastingFault(
	disk *vfs.UncachedReader, path string, verify func(*vfs.UncachedFile) error,
) (fault, err error) {
	if err := e.enter(); err != nil {
		return nil, err
	}
	defer e.leave()
	unpin, ok := e.catalog.pin(path)
	if !ok {
		return nil, nil // pebble has replaced the file
	}
	defer unpin()
	try := func() error {
		f, err := disk.Open(e.fs, path)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }() // nothing was written
		return verify(f)
	}

	if try() == nil {
		return nil, nil
	}
	fault = try()
	if disk.Err() != nil {
		return nil, disk.Err()
	}
	if !blamesFile(fault) {
		return nil, fault
	}
	return fault, nil
}

// reportTable returns nil if the content is whole in spite of the fault.
func (e *Engine) reportTable(table *pebble.SSTableInfo, path string, fault error) error {
	now, err := e.tables(allKeys)
	if err != nil {
		return err
	}
	sameFile := func(t pebble.SSTableInfo) bool { return t.BackingSSTNum == table.BackingSSTNum }
	if !slices.ContainsFunc(now, sameFile) {
		return nil // a merge has replaced the table, and pebble has deleted its file
	}

	info := &pebble.DataCorruptionInfo{Path: path, Details: fault}
	info.Bounds.Start = table.Smallest.UserKey
	damage := e.damageOf(info)
	err = e.monitor.Report(damage)
	if damage.Drop != nil {
		return nil // the owner makes the index anew
	}
	return err
}

// verifyTable checks each block in the order of the file. Pebble's ValidateBlockChecksums would
// also decompress them, and leaves out the blocks of values.
func (e *Engine) verifyTable(f *vfs.UncachedFile) error {
	blocks, err := e.blocksOf(f)
	if err != nil {
		return err
	}

	var content []byte
	for _, b := range blocks {
		length := int(b.Length + block.TrailerLen)
		content = slices.Grow(content[:0], length)[:length]
		if _, err := f.ReadAt(content, int64(b.Offset)); err != nil {
			return fmt.Errorf("block at %d: %w", b.Offset, err)
		}
		if err := block.ValidateChecksum(block.ChecksumTypeCRC32c, content, b); err != nil {
			return err
		}
	}
	return nil
}

// tableReader reads the footer and the properties of a table. The reader does not close the file.
func (e *Engine) tableReader(f vfs.File) (*sstable.Reader, error) {
	readable, err := sstable.NewSimpleReadable(keptOpen{f})
	if err != nil {
		return nil, err
	}
	return sstable.NewReader(context.Background(), readable, e.opts.MakeReaderOptions())
}

// blocksOf reads the footer, the properties and the index of a table. Pebble checks these.
func (e *Engine) blocksOf(f *vfs.UncachedFile) ([]block.Handle, error) {
	reader, err := e.tableReader(f)
	if err != nil {
		return nil, err
	}
	layout, err := reader.Layout()
	if err = errors.Join(err, reader.Close()); err != nil {
		return nil, err
	}

	var blocks []block.Handle
	for _, data := range layout.Data {
		blocks = append(blocks, data.Handle)
	}
	for _, filter := range layout.Filter {
		blocks = append(blocks, filter.Handle)
	}
	blocks = append(blocks, layout.RangeDel, layout.RangeKey, layout.BlobReferenceIndex)
	blocks = append(blocks, layout.ValueBlock...)
	return slices.DeleteFunc(blocks, func(b block.Handle) bool { return b.Length == 0 }), nil
}

// keptOpen is a file that outlives the reader of pebble.
type keptOpen struct{ vfs.File }

func (keptOpen) Close() error { return nil }
