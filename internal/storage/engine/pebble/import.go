package pebble

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/sstable"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

var _ engine.Importer = (*Engine)(nil)

// Import implements engine.Importer. It writes finished tables, so the pairs pass no memtable and
// no merge.
func (e *Engine) Import(s engine.Space, pairs func(add func(key, value []byte) error) error) error {
	if !s.Valid() {
		return engine.ErrSpace
	}
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	if err := e.backlog.await(); err != nil {
		return err
	}
	return e.importTables(func(im *importer) error {
		return pairs(func(key, value []byte) error { return im.change(s, key, value, false) })
	})
}

// importTables lets fill write tables, and gives pebble all of them or none.
func (e *Engine) importTables(fill func(*importer) error) error {
	im := &importer{engine: e}
	im.closing.SetLimit(maxClosing)
	err := fill(im)
	im.closeTable()
	err = errors.Join(err, im.closing.Wait())
	if err == nil {
		err = e.flush() // the content stays a prefix of the changes after a crash
	}
	if err == nil && len(im.paths) > 0 {
		err = e.change(func() error { return e.db.Ingest(context.Background(), im.paths) })
		e.size.stale.Store(true)
		if err != nil {
			err = e.wrap("import", err)
		}
	}
	switch {
	case err == nil:
		e.findRecords()
	case !e.fail.dead(): // otherwise another engine may have the directory by now
		for _, path := range im.paths {
			_ = e.fs.Remove(path) // the next Open tries again
		}
	}
	return err
}

// importer writes the tables of one import.
type importer struct {
	engine  *Engine
	paths   []string
	table   *sstable.Writer // nil between two tables
	space   engine.Space    // of table
	bytes   int64           // of the pairs in table
	key     []byte
	closing errgroup.Group // tables that wait for the disk
}

// change sets or deletes a key. The keys must come in the order of the disk.
func (im *importer) change(s engine.Space, key, value []byte, deleted bool) (err error) {
	if len(key) == 0 {
		return engine.ErrEmptyKey
	}
	// The tables get the size of those that Flush writes. A table with two spaces would overlap all
	// tables between its keys.
	if s != im.space || im.bytes >= im.engine.debts.memTable {
		im.closeTable()
	}
	if im.table == nil {
		if err := im.openTable(); err != nil {
			return err
		}
	}
	im.space, im.key = s, appendKey(im.key[:0], s, key)
	im.bytes += int64(len(key) + len(value))
	if deleted {
		err = im.table.Delete(im.key)
	} else {
		err = im.table.Set(im.key, value)
	}
	if err != nil {
		return im.engine.wrap("import", err)
	}
	return nil
}

func (im *importer) openTable() error {
	e := im.engine
	if e.fail.dead() {
		return e.wrap("import", e.fail.err())
	}
	// Pebble deletes files with such a name when it opens a directory.
	path := e.fs.PathJoin(e.dir, fmt.Sprintf("temporary.%06d.dbtmp", len(im.paths)))
	f, err := e.fs.Create(path, vfs.Unspecified)
	if err != nil {
		return e.wrap("import", err)
	}
	im.paths = append(im.paths, path)
	// Without the compression of flushes, a restored or a new member could exceed the quota.
	options := e.opts.MakeWriterOptions(0, e.db.TableFormat())
	f = vfs.Bulk(f, func() diskqueue.Debt { return diskqueue.Awaited })
	im.table = sstable.NewWriter(&tableFile{file: f}, options)
	return nil
}

// maxClosing is the number of full tables that may wait for their sync while the next is written.
const maxClosing = 4

func (im *importer) closeTable() {
	table := im.table
	im.table, im.bytes = nil, 0
	if table == nil {
		return
	}
	im.closing.Go(func() error {
		if err := table.Close(); err != nil {
			return im.engine.wrap("import", err)
		}
		return nil
	})
}

// tableFile is the file of an imported table, as an objstorage.Writable. It fills one buffer while
// the kernel takes the one before.
type tableFile struct {
	file    vfs.File
	next    piece
	size    int64          // of the pieces before next
	writing errgroup.Group // at most one write; it keeps the first error
	// fullSync is set if SyncTo waits for the disk on this file system. That is too slow for each
	// piece.
	fullSync bool
}

func (t *tableFile) Write(p []byte) error { return t.next.add(p, t.flush) }

// flush begins to write the next piece.
func (t *tableFile) flush() error {
	if err := t.writing.Wait(); err != nil || t.next.used == 0 {
		return err
	}
	c := t.next.take()
	w := io.NewOffsetWriter(t.file, t.size)
	t.size += int64(c.used)
	t.writing.Go(func() error {
		err := c.writeTo(w)
		if err == nil && !t.fullSync {
			// SyncTo starts to write the piece to the disk. Without it, the whole table goes there
			// at once, and delays the syncs of a log on the same disk.
			t.fullSync, err = t.file.SyncTo(t.size)
		}
		return err
	})
	return nil
}

// Finish makes the table durable.
func (t *tableFile) Finish() error {
	err := cmp.Or(t.flush(), t.writing.Wait())
	if err == nil {
		err = t.file.Sync()
	}
	return errors.Join(err, t.file.Close())
}

func (t *tableFile) Abort() {
	_ = t.writing.Wait()
	_ = t.file.Close()
}
