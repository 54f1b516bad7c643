package datadir

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/engine/yielding"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const (
	removedPrefix = layout.DatabasePrefix + "removed-" // of a database that is being deleted
	// There may be several databases for one index: a heal brings one, and a snapshot another one.
	againSuffix  = "-again"
	receivedFile = "received.tmp" // a snapshot that is being received
	// partialDatabase is the database that is being received.
	partialDatabase = layout.DatabasePrefix + "partial" + layout.TmpSuffix
	maxName         = 64 // bytes in the name of a database
)

// Databases are the databases in the directory of a member. One is in use. The others were made of
// snapshots from other members, and one of them may replace it.
//
// A replaced database stays open for its readers, until Remove closes and deletes it. The next Open
// deletes what is left of others.
type Databases struct {
	dir     Scanned
	fs      vfs.FS
	machine machine.Config
	engine  OpenEngine
	// openFiles bounds the files of a database that is open for reading.
	openFiles int

	receiving chan struct{} // has a token while a goroutine uses the partial database
}

// OpenEngine opens the engine in a directory, and makes an empty one if there is none.
type OpenEngine func(fs vfs.FS, dir string) (engine.Engine, error)

// Databases returns the databases of the member. openFiles bounds the files that each keeps open; 0
// stands for the engine's default.
func (d Scanned) Databases(cfg machine.Config, openFiles int) *Databases {
	all := d.DatabasesOn(func(fs vfs.FS, dir string) (engine.Engine, error) {
		return pebble.Open(fs, dir,
			pebble.Options{OpenFiles: openFiles, Quota: d.QuotaBytes, Log: d.Logger,
				CacheSize: d.Memory.EngineBuffer(), MemTableSize: d.Memory.EngineBuffer(),
				Merges: d.Memory.Merges()})
	}, cfg)
	all.openFiles = openFiles
	return all
}

// DatabasesOn returns the databases of a member that uses another engine, as the simulator does.
func (d Scanned) DatabasesOn(open OpenEngine, cfg machine.Config) *Databases {
	return &Databases{
		dir:       d,
		fs:        d.fs(),
		machine:   cfg,
		engine:    open,
		receiving: make(chan struct{}, 1),
	}
}

func databaseName(index uint64) string {
	return fmt.Sprintf("%s%016x", layout.DatabasePrefix, index)
}

func (d *Databases) path(name string) string { return filepath.Join(d.dir.Home, name) }

func (d *Databases) exists(name string) (bool, error) { return layout.Exists(d.fs, d.path(name)) }

// current returns the name of the database in use.
func (d *Databases) current() (string, error) {
	name, _, err := readCurrent(d.fs, d.dir.Home)
	return name, err
}

func currentContent(name string) []byte { return []byte(currentPrefix + name + "\n") }

func readCurrent(fs vfs.FS, home string) (name string, prefixed bool, err error) {
	path := filepath.Join(home, layout.CurrentFile)
	b, err := vfs.ReadFile(fs, path, int64(len(currentPrefix))+maxName)
	if vfs.IsNotExist(err) {
		return layout.FirstDatabase, false, nil
	}
	if err != nil {
		return "", false, err
	}
	name, prefixed = strings.CutPrefix(strings.TrimSpace(string(b)), currentPrefix)
	if !layout.IsDatabase(name) || strings.ContainsAny(name, `/\`) {
		return "", false, fmt.Errorf("cairn: %s names %q, which is no database: "+
			"replace this member, or restore a backup", path, name)
	}
	return name, prefixed, nil
}

// Use makes the next start open the database of a machine that Receive has returned.
func (d *Databases) Use(m *machine.Machine) error { return d.use(nameOf(m)) }

func (d *Databases) use(name string) error {
	path, content := d.path(layout.CurrentFile), currentContent(name)
	if sabotage.On(d.dir.Sabotage.ForgetUse) {
		return cmp.Or(vfs.WriteFile(d.fs, path+layout.TmpSuffix, content),
			d.fs.Rename(path+layout.TmpSuffix, path))
	}
	return vfs.ReplaceFile(d.fs, path, content)
}

// Open opens the database in use and then deletes all others. start is the index behind which the
// log begins. If a database was received for exactly this index and is newer than the one in use,
// then a crash has interrupted its installation, and Open completes it.
//
// An error deletes no other database: it may be the one that is missed. But Pebble can delete
// tables of a damaged database, so a server calls Start.Open instead.
func (d *Databases) Open(start uint64) (*machine.Machine, error) {
	return d.openExamined(start, nil)
}

// openExamined is Open. m is nil, or the result of examine with its engine closed.
func (d *Databases) openExamined(start uint64, m *machine.Machine) (*machine.Machine, error) {
	name, interrupted, err := d.next(start)
	if err != nil {
		return nil, err
	}
	if interrupted {
		if err := d.use(name); err != nil {
			return nil, err
		}
	}
	if sabotage.On(d.dir.Sabotage.DeleteFirst) {
		if err := d.removeAllBut(name); err != nil {
			return nil, err
		}
	}
	if err := d.checkPresent(name, start); err != nil {
		return nil, err
	}
	if m == nil {
		m, err = d.open(name)
	} else {
		m, err = d.reopen(m, name)
	}
	if err != nil {
		return nil, err
	}
	if err := d.checkRecent(m, start); err != nil {
		return nil, errors.Join(err, m.Engine().Close())
	}
	if err := d.removeAllBut(name); err != nil {
		return nil, errors.Join(err, m.Engine().Close())
	}
	return m, nil
}

func (d *Databases) checkPresent(name string, start uint64) error {
	found, err := d.exists(name)
	if err != nil || found || name == layout.FirstDatabase && start == 0 {
		return err
	}
	return fmt.Errorf("cairn: the database %s is missing, but the log continues it (%s): "+
		"restore the data directory from a backup, or move both away and let the member join anew",
		d.path(name), d.dir.Log)
}

func (d *Databases) checkRecent(m *machine.Machine, start uint64) error {
	if m.Applied() >= start {
		return nil
	}
	return fmt.Errorf("cairn: the database in %s is missing or older (index %d) than the log in "+
		"%s, which starts at index %d: restore the data directory from a backup",
		d.dir.Home, m.Applied(), d.dir.Log, start)
}

// next returns the name of the database that a start opens. interrupted is set if a crash has
// interrupted its installation. A heal may have put a newer one into use than the log begins with.
func (d *Databases) next(start uint64) (name string, interrupted bool, err error) {
	name, err = d.current()
	if err != nil || start == 0 {
		return name, false, err
	}
	received := databaseName(start)
	newer := name == layout.FirstDatabase || received > name || sabotage.On(d.dir.Sabotage.UndoHeal)
	if !newer || received == name {
		return name, false, nil
	}
	all, err := d.fs.List(d.dir.Home)
	for _, n := range all {
		if strings.HasPrefix(n, received) && !strings.HasSuffix(n, layout.TmpSuffix) {
			return n, true, nil
		}
	}
	return name, false, err
}

// removeAllBut deletes the databases that earlier runs have left behind.
func (d *Databases) removeAllBut(inUse string) error {
	names, err := d.fs.List(d.dir.Home)
	if err != nil {
		return err
	}
	for _, n := range names {
		left := layout.IsDatabase(n) || n == receivedFile
		if left && n != inUse {
			if err := d.delete(n); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *Databases) open(name string) (*machine.Machine, error) {
	eng, err := d.engine(d.fs, d.path(name))
	if err != nil {
		return nil, err
	}
	return d.machineOn(eng, name)
}

// machineOn reads the state. It closes the engine after an error.
func (d *Databases) machineOn(eng engine.Engine, name string) (*machine.Machine, error) {
	m, err := machine.Open(d.machine, &database{yielding.Wrap(eng), name})
	if err != nil {
		return nil, errors.Join(err, eng.Close())
	}
	return m, nil
}

// Receive makes a database of a snapshot, which r contains as a stream or a database file, and
// opens it. The new database is durable. It is not in use until Use is called. The snapshot must be
// at the index: the log will continue it from there.
func (d *Databases) Receive(
	ctx context.Context, index uint64, r io.Reader,
) (*machine.Machine, error) {
	inUse, err := d.current()
	if err != nil {
		return nil, err
	}
	// The source of a heal may lag. But the index in the name must not go down, or next could take
	// the replaced database for the newer one.
	name := max(databaseName(index), strings.ReplaceAll(inUse, againSuffix, ""))
	p := d.dir.probe()
	for p.Exists(d.path(name)) { // perhaps in use, or replaced and still open
		name += againSuffix
	}
	if err := p.Err(); err != nil {
		return nil, err
	}
	if len(name) >= maxName {
		return nil, errors.New("cairn: too many replaced databases are open: try again in a minute")
	}
	if err := d.receive(ctx, name, bufio.NewReader(r)); err != nil {
		return nil, err
	}
	m, err := d.open(name)
	if err == nil && m.Applied() != index {
		err = errors.Join(fmt.Errorf("cairn: the snapshot is for index %d, but its database is at %d",
			index, m.Applied()), m.Engine().Close())
	}
	if err != nil {
		return nil, errors.Join(err, d.fs.RemoveAll(d.path(name)))
	}
	return m, nil
}

func (d *Databases) receive(ctx context.Context, name string, r *bufio.Reader) error {
	d.receiving <- struct{}{}
	defer func() { <-d.receiving }()
	stream, err := snapshot.IsStream(r)
	if err != nil {
		return err
	}
	if stream {
		return d.complete(name, func(e engine.Engine) error {
			return snapshot.LoadStream(ctx, r, e)
		})
	}
	file := d.path(receivedFile)
	err = d.save(file, r)
	if err == nil {
		err = d.load(ctx, file, name)
	}
	return cmp.Or(err, d.fs.Remove(file))
}

// save writes a snapshot into a file. The file need not survive a crash.
func (d *Databases) save(name string, r io.Reader) error {
	f, err := d.fs.Create(name, vfs.Unspecified)
	if err != nil {
		return err
	}
	_, err = io.Copy(vfs.Bulk(f, nil), r)
	return errors.Join(err, f.Close())
}

// load makes a database of a database file.
func (d *Databases) load(ctx context.Context, file, name string) error {
	f, err := snapshot.OpenFile(d.fs, file)
	if err != nil {
		return err
	}
	defer f.Close()
	return d.complete(name, func(e engine.Engine) error { return f.Load(ctx, e, nil) })
}

// complete fills the partial database, and gives it a name. After a crash, a database of that name
// is there as a whole or not at all.
func (d *Databases) complete(name string, fill func(engine.Engine) error) error {
	partial := d.path(partialDatabase)
	if err := d.fs.RemoveAll(partial); err != nil {
		return err
	}
	eng, err := d.engine(d.fs, partial)
	if err == nil {
		err = errors.Join(fill(eng), eng.Close())
	}
	if err == nil {
		err = d.fs.Rename(partial, d.path(name))
	}
	if err != nil {
		return errors.Join(err, d.fs.RemoveAll(partial))
	}
	return vfs.SyncDir(d.fs, d.dir.Home)
}

// Remove closes a database that is not in use, and deletes it. It waits for the readers of the
// database. The name goes first: no start may take a database that is deleted in part.
func (d *Databases) Remove(m *machine.Machine) error {
	if err := m.Engine().Close(); err != nil {
		return err
	}
	inUse, err := d.current()
	if err != nil {
		return err
	}
	name := nameOf(m)
	if name == inUse {
		return fmt.Errorf("cairn: %s is in use and was not deleted", d.path(inUse))
	}
	if vfs.PlaceOf(d.fs, d.path(name)).Mount != "" { // no start goes back to an earlier database
		return d.delete(name)
	}
	gone := d.path(removedPrefix + name)
	if err := d.fs.Rename(d.path(name), gone); err != nil {
		return err
	}
	if err := vfs.SyncDir(d.fs, d.dir.Home); err != nil {
		return err
	}
	return d.fs.RemoveAll(gone)
}

// delete empties a database that is a mount point. Of a link, it deletes only the link.
func (d *Databases) delete(name string) error {
	if p := vfs.PlaceOf(d.fs, d.path(name)); p.Mount != "" && p.Link == "" {
		return d.dir.removeDir(d.path(name))
	}
	return d.fs.RemoveAll(d.path(name))
}

// database is an engine that knows its name in the directory.
type database struct {
	yielding.Engine
	name string
}

var _ engine.Engine = (*database)(nil)

func nameOf(m *machine.Machine) string { return m.Engine().(*database).name }
