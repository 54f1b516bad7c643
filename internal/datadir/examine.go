package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/engine/yielding"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// Pebble deletes the tables that it does not know when it opens a database for writing. With a
// damaged manifest these are all. So a database is first opened for reading.

// examine opens the database that the log continues, for reading, and checks that both fit.
func (d *Databases) examine(log *wal.Recovered) (*machine.Machine, error) {
	start := log.Start.Index
	name, _, err := d.next(start)
	if err == nil {
		err = d.checkPresent(name, start)
	}
	if err != nil {
		return nil, err
	}
	m, err := d.read(name, start == 0 && name == layout.FirstDatabase)
	if err != nil {
		return nil, d.adviseRescue(err, log)
	}
	if err = d.checkRecent(m, start); err == nil && m.Applied() > lastIndex(log) {
		err = fmt.Errorf("cairn: the database is ahead of the log: %s is at index %d, and %s ends "+
			"at %d, so log entries were lost. %s",
			d.path(name), m.Applied(), d.dir.Log, lastIndex(log), d.dir.AdviceWithoutLog())
	}
	if err != nil {
		return nil, errors.Join(err, m.Engine().Close())
	}
	return m, nil
}

// isDenied reports whether a database does not open for a reason that is no damage.
func isDenied(err error) bool {
	return errors.Is(err, pebble.ErrLocked) || errors.Is(err, os.ErrPermission) ||
		vfs.IsExhausted(err)
}

// adviseRescue adds to the error of a damaged database that the log can replace it, if it can.
func (d *Databases) adviseRescue(cause error, log *wal.Recovered) error {
	if isDenied(cause) {
		return cause
	}
	if all, _ := wal.Complete(d.fs, d.dir.Log, lastIndex(log)); all == nil {
		return cause
	}
	return fmt.Errorf("%w. The log still has all entries, so a single member needs no backup: "+
		"\"%s\" makes the database anew", cause, d.dir.RescueCommand())
}

// read opens a database for reading. If it may be new, then it is empty while it has no table: a
// crash may have come while it was made.
func (d *Databases) read(name string, mayBeNew bool) (*machine.Machine, error) {
	var eng engine.Engine
	eng, err := openReadOnly(d.fs, d.path(name), d.openFiles)
	if isDenied(err) {
		return nil, err
	}
	if err != nil && mayBeNew {
		p := d.dir.probe()
		if !slices.ContainsFunc(p.List(d.path(name)), isTable) && p.Err() == nil {
			eng, err = mem.New(), nil
		}
	}
	var m *machine.Machine
	if err == nil {
		m, err = d.machineOn(eng, name)
	}
	if err != nil {
		return nil, fmt.Errorf("cairn: the database %s cannot be read: %w. If it is a copy, copy "+
			"it again with its empty files. Otherwise replace this member, or restore a backup",
			d.path(name), err)
	}
	return m, nil
}

// reopen gives a machine of examine, whose engine is closed, an engine that can write.
func (d *Databases) reopen(m *machine.Machine, name string) (*machine.Machine, error) {
	eng, err := d.engine(d.fs, d.path(name))
	if err != nil && !isDenied(err) && m.Applied() == 0 {
		// A damaged database without tables holds nothing, and the log has all entries.
		names, listErr := d.fs.List(d.path(name))
		if listErr == nil && !slices.ContainsFunc(names, isTable) {
			if err = d.dir.removeDir(d.path(name)); err == nil {
				eng, err = d.engine(d.fs, d.path(name))
			}
		}
	}
	if err != nil {
		return nil, err
	}
	applied, err := machine.AppliedIndex(eng)
	changed := err != nil || applied != m.Applied() || name != nameOf(m) // by another process
	// The new engine has to find damage itself, or it would not tell the member.
	if changed || m.Engine().Monitor().Untold() {
		return d.machineOn(eng, name)
	}
	m.Engine().(*database).Engine = yielding.Wrap(eng)
	return m, nil
}

// replayChunk bounds the entries of one batch.
const replayChunk = 256

// withReplayed calls f with the state of m after these entries. m is open for reading and stays as
// it is: the entries go to a copy in the directory scratch, which is gone afterwards. A nil m
// stands for an empty database.
func (d *Databases) withReplayed(
	m *machine.Machine, entries []*raftpb.Entry, scratch string, f func(*machine.Machine) error,
) (err error) {
	if n := len(entries); m != nil && (n == 0 || entries[n-1].GetIndex() <= m.Applied()) {
		return f(m)
	}
	defer func() { err = errors.Join(err, d.fs.RemoveAll(scratch)) }()
	if m != nil {
		if err := cloneDatabase(d.fs, d.path(nameOf(m)), scratch); err != nil {
			return err
		}
	}
	eng, err := d.engine(d.fs, scratch)
	if err != nil {
		return err
	}
	if m, err = d.machineOn(eng, ""); err != nil {
		return err
	}
	defer func() { _ = eng.Close() }()
	for chunk := range slices.Chunk(entries, replayChunk) {
		if err := m.Replay(chunk); err != nil {
			return err
		}
	}
	return f(m)
}

// cloneDatabase copies a database that nobody writes. It makes no links: Windows cannot delete a
// link to an open table.
func cloneDatabase(fs vfs.FS, from, to string) error {
	names, err := fs.List(from)
	if err != nil && !vfs.IsNotExist(err) {
		return err
	}
	p := layout.NewProbe(fs)
	err = MakeDir(fs, to)
	for _, n := range names {
		a, b := filepath.Join(from, n), filepath.Join(to, n)
		if err == nil && n != lockFile && !p.IsDir(a) {
			err = vfs.Copy(fs, a, b)
		}
	}
	return cmp.Or(err, p.Err())
}
