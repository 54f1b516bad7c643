package sim

import (
	"errors"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

const (
	dataDir   = "data"
	clusterID = 1
)

// data is what a member has open in its data directory. Package datadir decides what is in use.
type data struct {
	fs        *vfstest.Faults
	log       *wal.Log
	databases *datadir.Databases
	machine   *machine.Machine
	// received are the databases of snapshots that may be installed, by index.
	received map[uint64]*machine.Machine
	incoming *machine.Machine // the database that the present write of the log installs
	engines  []*mem.Engine    // every engine that this life has opened
}

func (m *member) dir() datadir.Dir {
	return datadir.Dir{FS: m.fs, Path: dataDir, Sabotage: m.s.sabotage.Datadir}
}

func (m *member) walOptions() wal.Options {
	return wal.Options{SegmentSize: m.s.plan.segmentSize, NoteSize: true,
		Sabotage: m.s.sabotage.WAL}
}

// openData opens the log and the database. The first start creates the log.
func (m *member) openData() (*wal.Recovered, error) {
	dir, err := m.dir().Scan()
	if err != nil {
		return nil, err
	}
	if !dir.HasLog {
		if err := dir.Create(); err != nil {
			return nil, err
		}
		if err := dir.CreateLog(m.id.ID, clusterID, m.first, m.walOptions()); err != nil {
			return nil, err
		}
	}
	log, rec, err := dir.OpenLog(m.walOptions())
	if err != nil {
		return nil, err
	}
	config := machineConfig
	// In each life another amount of memory: for all values, for none, or for some.
	config.Keyspace.Memory = [...]int64{1 << 20, 1, 4 << 10}[(m.n+int(m.life))%3]
	// With 0, values leave only for the budget. Else they leave soon, and reads bring them back.
	config.Keyspace.Recent = [...]int64{256, 1, 0, 1}[(m.n+int(m.life))%4]
	config.Keyspace.BusyReads = 8
	config.Keyspace.SaveAfter = 30
	config.Keyspace.JournalFrom = [...]int64{1, 20, 1, 0}[(m.n+int(m.life))%4]
	config.Keyspace.LargeDeletion = [...]int{0, 2}[m.n%2]
	config.Misread = m.misreads.Read
	config.Sabotage = m.s.sabotage.Machine
	m.databases = dir.DatabasesOn(m.openEngine, config)
	mc, err := m.databases.Open(rec.Start.Index)
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	m.log, m.machine = log, mc
	return rec, nil
}

// openEngine opens the engine of a database. It has no goroutines, so that runs repeat.
func (m *member) openEngine(fs vfs.FS, dir string) (engine.Engine, error) {
	e, err := mem.Open(fs, dir)
	if err != nil {
		return nil, err
	}
	m.engines = append(m.engines, e)
	if m.s.sabotage.LyingDisk {
		return lyingEngine{e}, nil
	}
	return e, nil
}

// flushPart makes some of the last batches durable, as engines do of their own accord. The member
// is about to end.
func (m *member) flushPart() {
	m.fs.Clear()
	for _, e := range m.engines {
		if n := e.Unflushed(); n > 0 && m.w.chance(70) {
			must(e.FlushPart(m.w.rng.IntN(n + 1)))
		}
	}
}

// remove deletes a database that is not in use.
func (m *member) remove(mc *machine.Machine) {
	if err := m.databases.Remove(mc); err != nil {
		m.w.note("%v cannot delete a database that is not in use: %v", m, err)
	}
}
