package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// rescue makes a snapshot of a stopped member for a restore: of its database, and of those entries
// of its log that can be read. A complete log can take the place of a damaged database. It changes
// no file of the member.
type rescue struct {
	from    *Databases
	machine *machine.Machine // nil if the log takes its place
	log     *wal.Salvaged
	logErr  error  // why a start cannot use the log
	last    uint64 // the last entry of a sound log
	lock    io.Closer
}

// rescued returns the member that a path names: its data directory, its member/ under any name, or
// its database.
func rescued(fs vfs.FS, path, walPath string) (d Scanned, err error) {
	if path, err = filepath.Abs(path); err != nil {
		return d, err
	}
	if d, err = (Dir{FS: fs, Path: path, WALPath: walPath}).ScanKnown(); diskFailed(err) {
		return d, fmt.Errorf("%w. If the disk of the log is lost, name an empty directory with "+
			"--from-wal-dir", err)
	} else if err != nil {
		return d, err
	}
	if d.HasDatabase {
		return d.scanOneVersion()
	}
	names, err := fs.List(path)
	if err != nil {
		return d, err
	}
	home := path
	if slices.ContainsFunc(names, isManifest) {
		home = filepath.Dir(path)
	}
	d.Path = filepath.Dir(home)
	if d, err = d.in(filepath.Base(home)).ScanKnown(); err != nil || d.HasDatabase {
		return d, err
	}
	return d, fmt.Errorf("%s is a directory without the database of a cairn. For the data "+
		"directory of a stopped etcd, name its file member/snap/db and add --skip-hash-check. "+
		"For a backup of \"etcdctl backup\", start: cairn --data-dir %[1]s --force-new-cluster",
		path)
}

func isManifest(name string) bool { return strings.HasPrefix(name, "MANIFEST-") }

func openRescue(fs vfs.FS, path, walPath string) (*rescue, error) {
	d, err := rescued(fs, path, walPath)
	if err != nil {
		return nil, err
	}
	r := &rescue{from: d.Databases(machine.Config{}, 0)}
	if r.lock, err = d.lockLog(); errors.Is(err, wal.ErrLocked) {
		return nil, fmt.Errorf("%w: stop the member, or use \"cairn backup\"", err)
	} else if err != nil {
		return nil, err
	}
	var start uint64
	log, err := wal.Load(fs, d.Log)
	if vfs.IsUnreadable(err) { // one failed read does not make a log lost
		log, err = wal.Load(fs, d.Log)
	}
	if isDenied(err) { // it is not lost
		release(&r.lock)
		return nil, err
	} else if err != nil {
		r.logErr = err
	} else {
		start, r.last = log.Start.Index, lastIndex(log)
	}
	name, err := r.openDatabase(start)
	if vfs.IsUnreadable(err) { // nor a database
		name, err = r.openDatabase(start)
	}
	if err != nil && !isDenied(err) {
		err = r.useLogAlone(err)
	}
	if err != nil {
		release(&r.lock)
		return nil, err
	}
	if r.machine == nil {
		return r, nil
	}
	v := r.machine.View()
	r.log = wal.Salvage(fs, d.Log, v.Applied, v.Term)
	if v.Applied == 0 && len(r.log.Entries) == 0 {
		r.close()
		return nil, errors.Join(fmt.Errorf("cairn: the database %s is empty, and the log adds "+
			"nothing: give --from-wal-dir, or restore a backup", r.from.path(name)), r.logErr)
	}
	return r, nil
}

func (r *rescue) openDatabase(start uint64) (name string, err error) {
	name, _, err = r.from.next(start)
	if err == nil {
		r.machine, err = r.from.read(name, false)
	}
	return name, err
}

// useLogAlone gives the database up. It returns its damage, unless the log has all entries.
func (r *rescue) useLogAlone(damage error) error {
	all, err := wal.Complete(r.from.fs, r.from.dir.Log, r.last)
	if all == nil {
		return errors.Join(damage, err)
	}
	r.closeDatabase()
	r.log = all
	return nil
}

func (r *rescue) closeDatabase() {
	if r.machine != nil {
		_ = r.machine.Engine().Close() // it was only read
		r.machine = nil
	}
}

func (r *rescue) close() {
	r.closeDatabase()
	release(&r.lock)
}

// save writes the snapshot. It returns sentences that say what may be missing.
func (r *rescue) save(ctx context.Context, path string) (notes []string, err error) {
	err = r.from.withReplayed(r.machine, r.log.Entries, path+".db", func(m *machine.Machine) error {
		notes = r.notes(m.View())
		return writeImage(ctx, r.from.fs, path, m, snapshot.Options{})
	})
	if r.machine == nil || !engine.IsDamage(err) {
		return notes, err
	}
	if r.last < r.machine.Applied() { // the log is an older copy
		return nil, err
	}
	if err := r.useLogAlone(err); err != nil {
		return nil, err
	}
	return r.save(ctx, path)
}

func (r *rescue) notes(v *machine.View) (out []string) {
	note := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	var stored uint64
	if r.machine == nil {
		note("The database cannot be read. The log has all %d entries, and takes its place. "+
			"If the log is an older copy, the writes after revision %d are missing.",
			r.last, v.KV.Rev())
	} else {
		stored = r.machine.Applied()
		note("The database had the entries up to %d, and the log has added %d.",
			stored, len(r.log.Entries))
	}
	switch {
	case errors.Is(r.logErr, wal.ErrNotFound):
		note("There is no log in %s. If the member has a --wal-dir, restore again with "+
			"--from-wal-dir.", r.from.dir.Log)
	case r.logErr != nil:
		note("The log is damaged (%v).", r.logErr)
	}
	if r.log.Last > v.Applied {
		note("The entries %d to %d are lost.", v.Applied+1, r.log.Last)
	}
	if r.logErr != nil || r.log.Last != v.Applied || len(v.Cluster.Members()) > 1 {
		note("Acknowledged writes after revision %d may be missing.", v.KV.Rev())
	}
	if len(v.Cluster.Members()) > 1 {
		note("Another member of the old cluster may have more: compare them with \"cairn verify\".")
		if sure := max(stored, r.log.Commit); v.Applied > sure {
			note("The last %d entries may never have been acknowledged.", v.Applied-sure)
		}
	}
	return out
}
