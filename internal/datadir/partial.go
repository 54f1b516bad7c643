package datadir

import (
	"context"
	"encoding/binary"
	"errors"
	"io"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A database that is being received is the partial database. It outlives an interruption and a
// restart, so that the next transfer can resume (docs/decisions/0028).

const (
	partialDatabase = databasePrefix + "partial" + tmpSuffix
	// progressFile has a Progress: the index (8 bytes), and the key. It is only a hint. A transfer
	// that resumes with a wrong one fails, and the next one begins anew.
	progressFile = databasePrefix + "partial.progress"
	maxProgress  = 64 // bytes in progressFile
)

// Progress says how far the partial database has come. It is zero if there is none.
type Progress struct {
	Index uint64 // of its snapshot
	Next  []byte // it has the records below this key
}

// Progress implements Stores.
func (d *Databases) Progress() Progress {
	if p := d.progress.Load(); p != nil {
		return *p
	}
	return Progress{}
}

func (d *Databases) writeProgress(p Progress) error {
	d.progress.Store(&p)
	content := append(binary.BigEndian.AppendUint64(nil, p.Index), p.Next...)
	if err := d.replaceFile(progressFile, content); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs, d.dir.member())
}

// readProgress reports whether an earlier run has left a partial database that can be resumed.
func (d *Databases) readProgress() bool {
	b, err := vfs.ReadFile(d.fs, d.path(progressFile), maxProgress)
	if err != nil || len(b) <= 8 || !d.exists(partialDatabase) {
		return false
	}
	d.progress.Store(&Progress{binary.BigEndian.Uint64(b), b[8:]})
	return true
}

// RemovePartial implements Stores.
func (d *Databases) RemovePartial() error {
	select {
	case d.partialOwner <- struct{}{}:
		defer func() { <-d.partialOwner }()
		return d.removePartial()
	default:
		return nil
	}
}

func (d *Databases) removePartial() error {
	d.progress.Store(nil)
	return errors.Join(d.fs.RemoveAll(d.path(progressFile)),
		d.fs.RemoveAll(d.path(partialDatabase)))
}

// loadStream makes a database of a stream of pairs.
func (d *Databases) loadStream(ctx context.Context, index uint64, r io.Reader, name string) error {
	// A stream usually brings the saved index. Then the member serves without reading all records
	// again, so they need no place in the page cache.
	return d.complete(vfs.Direct(d.fs), name, func(e engine.Engine) error {
		return snapshot.LoadStream(ctx, r, e, func(next []byte) error {
			return d.writeProgress(Progress{index, next})
		})
	})
}

// complete fills the partial database, whose engine writes to fs, and gives it a name. After a
// crash, a database of that name is there as a whole or not at all.
func (d *Databases) complete(fs vfs.FS, name string, fill func(engine.Engine) error) error {
	eng, err := d.engine(fs, d.path(partialDatabase))
	if err == nil {
		err = errors.Join(fill(eng), eng.Close())
	}
	if errors.Is(err, snapshot.ErrInterrupted) && d.Progress().Next != nil {
		return err
	}
	if err == nil {
		err = d.fs.Rename(d.path(partialDatabase), d.path(name))
	}
	if err != nil {
		return errors.Join(err, d.removePartial())
	}
	_ = d.removePartial() // only progressFile is left, which means nothing without its database
	return vfs.SyncDir(d.fs, d.dir.member())
}
