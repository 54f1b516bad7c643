package datadir

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

const (
	backupTries = 10
	backupPause = 100 * time.Millisecond
)

// Backup copies the data directory of a member, which may run meanwhile. The copy contains
// everything that was on the member's disk, v2 and v3. It has a new identity, so it can never join
// the old cluster: --force-new-cluster starts a new cluster from it.
//
// The files of a running member change while Backup reads them: the database replaces its tables,
// and the log deletes segments that the database no longer needs. A file that Backup has opened
// stays readable. If a file was gone before Backup could open it, Backup starts again.
func Backup(from, to Dir) error {
	source, err := from.scanOwn()
	if err := cmp.Or(err, source.DataLink.Err()); err != nil {
		return err
	}
	b := &backup{from: source, fs: cmp.Or(from.FS, vfs.OSAs(to.Homes()...))}
	to.FS = b.fs
	if b.to, _, err = to.plan(layout.BackupInto); err != nil {
		return err
	}
	if !source.HasLog {
		return fmt.Errorf("cairn: there is no member's log in %s", source.Log)
	}
	var lock targetLock
	b.to, lock, err = b.to.lockAndPlan(b.fs, layout.BackupInto)
	if err != nil {
		return err
	}
	defer lock.release()
	for range backupTries {
		before := b.fingerprint()
		if err = b.copy(); err == nil {
			return nil
		}
		if b.fingerprint() == before || b.done {
			break // no member is running: another try would fail in the same way
		}
		time.Sleep(backupPause)
	}
	if b.done {
		return err
	}
	err = errors.Join(err, b.to.dropUnfinished())
	lock.abandon()
	return err
}

type backup struct {
	from Scanned
	to   Scanned
	done bool   // the copy has its final name
	fs   vfs.FS // of both
}

// tmp is the directory of the unfinished copy.
func (b *backup) tmp() string { return b.to.Staging.Path }

// fingerprint changes when a file of the source changes: it has the names, sizes and times of all.
func (b *backup) fingerprint() string {
	d := b.from.Databases(machine.Config{}, 0)
	name, err := d.current()
	out := fmt.Sprint(name, err)
	for _, dir := range []string{b.from.Log, d.path(name)} {
		names, err := b.fs.List(dir)
		out += fmt.Sprint(names, err)
		for _, n := range names {
			if fi, err := b.fs.Stat(filepath.Join(dir, n)); err == nil {
				out += fmt.Sprint(fi.Size(), fi.ModTime())
			}
		}
	}
	return out
}

func (b *backup) copy() error {
	if err := b.to.dropUnfinished(); err != nil {
		return err
	}
	source := filepath.Join(b.tmp(), "log") // the log as the member wrote it
	if err := b.fs.MkdirAll(source, vfs.DirMode); err != nil {
		return err
	}
	// Open the segments before the database is copied, because the member may delete them
	// afterwards. Look for new ones after it, because the database may already contain their
	// entries.
	segments := &openFiles{fs: b.fs, dir: b.from.Log}
	defer segments.close()
	if err := segments.open(isSegment); err != nil {
		return err
	}
	view, err := b.copyDatabase()
	if err != nil {
		return err
	}
	if err := segments.open(isSegment); err != nil {
		return err
	}
	if err := segments.copyTo(source); err != nil {
		return err
	}
	copied := len(segments.files)
	if err := segments.open(isSegment); err != nil { // the member may have begun another one
		return err
	}
	log, rec, err := wal.Open(b.fs, source, wal.Options{Prefix: len(segments.files) > copied})
	if err != nil {
		return err
	}
	if err := log.Close(); err != nil {
		return err
	}
	if err := b.fs.RemoveAll(source); err != nil {
		return err
	}
	last := rec.Start.Index + uint64(len(rec.Entries))
	if view.Applied < rec.Start.Index || view.Applied > last {
		return fmt.Errorf("cairn: the database in %s is at index %d, the log in %s has the entries "+
			"behind %d up to %d: they do not fit together",
			b.from.Home, view.Applied, b.from.Log, rec.Start.Index, last)
	}
	return b.finish(view, rec)
}

// finish writes the new log and gives the copy its final name.
func (b *backup) finish(view *machine.View, rec *wal.Recovered) error {
	if err := b.writeLog(view, rec); err != nil {
		return err
	}
	format, err := readFormat(b.fs, b.from.Home)
	if err != nil {
		return err
	}
	if err := stamp(b.fs, b.tmp(), max(format, rollbackFormat)); err != nil {
		return err
	}
	b.done, err = b.to.finish()
	return err
}

// writeLog makes a log that begins where the database ends.
func (b *backup) writeLog(view *machine.View, rec *wal.Recovered) error {
	meta, err := newIdentity()
	if err != nil {
		return err
	}
	begin := continued(rec, view.Applied, view.Term, view.Cluster.ConfState())
	begin.State.Vote = new(uint64(0)) // that of another member
	dir, err := b.to.placeLog(begin.Entries)
	if err != nil {
		return err
	}
	log, err := wal.CreateFrom(b.fs, dir, meta, begin, wal.Options{})
	if err != nil {
		return err
	}
	return log.Close()
}

// newIdentity returns random IDs for a node and a cluster.
func newIdentity() (wal.Metadata, error) {
	var b [16]byte
	if _, err := rand.Read(b[:]); err != nil {
		return wal.Metadata{}, err
	}
	return wal.Metadata{
		NodeID:    binary.LittleEndian.Uint64(b[:8]) | 1, // 0 is no ID
		ClusterID: binary.LittleEndian.Uint64(b[8:]) | 1,
	}, nil
}

// copyDatabase copies the database in use, and opens the copy to see that no file is missing.
func (b *backup) copyDatabase() (*machine.View, error) {
	d := b.from.Databases(machine.Config{}, 0)
	name, err := d.current()
	if err != nil {
		return nil, err
	}
	to := filepath.Join(b.tmp(), layout.FirstDatabase)
	if err := b.fs.MkdirAll(to, vfs.DirMode); err != nil {
		return nil, err
	}
	// Copy the files that list the tables before the tables: the copy does not need newer tables.
	lists := &openFiles{fs: b.fs, dir: d.path(name)}
	defer lists.close()
	err = lists.open(func(name string) bool { return !isTable(name) && name != "LOCK" })
	if err != nil {
		return nil, err
	}
	if err := lists.copyTo(to); err != nil {
		return nil, err
	}
	tables := &openFiles{fs: b.fs, dir: d.path(name)}
	defer tables.close()
	if err := tables.open(isTable); err != nil {
		return nil, err
	}
	if err := tables.copyTo(to); err != nil {
		return nil, err
	}
	eng, err := pebble.Open(b.fs, to, pebble.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	m, err := machine.Open(machine.Config{}, eng)
	if err != nil {
		return nil, errors.Join(err, eng.Close())
	}
	return m.View(), eng.Close()
}

func isTable(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
}

func isSegment(name string) bool { return strings.HasSuffix(name, ".wal") }

// openFiles are files of a directory. They stay readable after another process has deleted them.
type openFiles struct {
	fs    vfs.FS
	dir   string
	files []openFile
}

type openFile struct {
	name string
	vfs.File
}

// open opens the wanted files that exist and are not open yet.
func (o *openFiles) open(want func(name string) bool) error {
	names, err := o.fs.List(o.dir)
	if err != nil {
		return err
	}
	have := map[string]bool{}
	for _, f := range o.files {
		have[f.name] = true
	}
	for _, n := range names {
		if have[n] || !want(n) {
			continue
		}
		f, err := o.fs.Open(filepath.Join(o.dir, n))
		if vfs.IsNotExist(err) {
			continue // if the copy needs this file, opening the copy fails
		}
		if err != nil {
			return err
		}
		o.files = append(o.files, openFile{n, f})
	}
	return nil
}

// copyTo copies the files into a directory and syncs it.
func (o *openFiles) copyTo(dir string) error {
	for _, f := range o.files {
		to, err := o.fs.Create(filepath.Join(dir, f.name), vfs.Unspecified)
		if err != nil {
			return err
		}
		_, err = io.Copy(to, f)
		if err == nil {
			err = to.Sync()
		}
		if err = errors.Join(err, to.Close()); err != nil {
			return err
		}
	}
	return vfs.SyncDir(o.fs, dir)
}

func (o *openFiles) close() {
	for _, f := range o.files {
		_ = f.Close()
	}
}
