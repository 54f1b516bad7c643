package datadir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/once"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

const maxOrigin = 64 << 10 // bytes in layout.OriginFile

// The values of TakeOver.Choice: what to do if a directory has two versions of the data.
const (
	Refuse = ""      // return an error
	Again  = "again" // use the data that an etcd or a restore has left in member/
	Keep   = "keep"  // go on with the data that cairn has served
)

// TakeOver says how to take over the data of an etcd.
type TakeOver struct {
	// Choice is Refuse, Again or Keep.
	Choice string
	// NewCluster accepts a log that lacks entries whose effect is in the database, as a backup of
	// etcdctl has one (backup --with-v3). The member must begin a new cluster with the data.
	NewCluster bool
	// Machine has the options that the member will run with.
	Machine machine.Config
	// OpenFiles is the bound of Dir.Databases.
	OpenFiles int
	// CheckStopped, if set, gets the result of Etcd.NewerMembers before the conversion.
	CheckStopped func([]cluster.Member) error
	// Log has the options of the new log.
	Log wal.Options
	// Progress, if set, is told from time to time how many bytes are read, and of how many.
	Progress func(done, total int64)
}

// Taken describes what a member has taken over.
type Taken struct {
	Version  string // of the etcd's database
	Applied  uint64 // last entry in the database
	Later    int    // entries that the member still has to apply
	Warnings []string
}

// takeover makes a member of the data of an etcd, with the same cluster, members, keys, leases and
// users. The files of the etcd keep their content. A crash leaves nothing that a later start uses.
type takeover struct {
	TakeOver
	dir    Scanned
	fs     vfs.FS
	etcd   *Etcd
	state  etcdState
	schema string
	conf   *raftpb.ConfState
	result *Taken
	begun  bool // tmp is that of this run
	// inPlace is set if member/ keeps its name: see takeover_inplace.go.
	inPlace bool
}

// home is the directory of the conversion, as seen from the data directory.
func (t *takeover) home() string {
	if t.inPlace {
		// The new log has the name cairn.tmp, and --wal-dir may be member/ itself.
		return filepath.Join(layout.MemberDir, layout.ReadyDir+layout.TmpSuffix)
	}
	return layout.TakenDir + layout.TmpSuffix
}

func (t *takeover) tmp() string { return filepath.Join(t.dir.Path, t.home()) }

// convert makes the database in tmp, and returns what the log will have.
func (t *takeover) convert(ctx context.Context) (*wal.Recovered, error) {
	if err := t.dir.checkDatabaseDisk(); err != nil {
		return nil, err
	}
	p := t.dir.probe()
	t.inPlace = t.dir.memberKeepsName(p)
	other := filepath.Join(t.dir.Path, layout.TakenDir)
	occupied := !t.inPlace && !t.dir.Taken && p.Exists(other)
	if err := p.Err(); err != nil {
		return nil, err
	}
	if occupied {
		return nil, fmt.Errorf("cairn: the data of the etcd in %s are taken over into %s, but "+
			"there is another directory of this name: move it away", t.dir.Path, other)
	}
	newer, err := t.etcd.NewerMembers()
	if err == nil && t.CheckStopped != nil {
		err = t.CheckStopped(newer)
	}
	if err == nil {
		err = t.read()
	}
	if err != nil {
		return nil, err
	}
	s := &t.state
	if s.db != t.etcd.db {
		defer s.db.Close()
	}
	if err := checkSpace(t.fs, t.tmp(), s.db.Length()); err != nil {
		return nil, err
	}
	t.begun = true
	if err := t.fs.RemoveAll(t.tmp()); err != nil {
		return nil, err
	}
	if err := t.write(ctx); err != nil {
		return nil, err
	}
	t.result.Version, t.result.Applied = t.schema, s.applied
	t.result.Later = len(s.entries(s.applied, s.last()))
	log := continued(s.log, s.applied, s.term, t.conf)
	return &wal.Recovered{
		Metadata: s.log.Metadata, HardState: log.State, Start: log.Mark, Entries: log.Entries,
	}, nil
}

// abandon deletes what has not got its final name.
func (t *takeover) abandon() {
	if t.begun {
		_ = t.fs.RemoveAll(t.tmp()) // no start reads it
	}
}

// byHand tells what to do with a database file that has no log of its own.
func (t *takeover) byHand() string {
	return fmt.Sprintf("If the database is a backup, or the log is lost, use \"cairn restore %s "+
		"--skip-hash-check --data-dir NEW-DIR\"", t.databaseWord())
}

// databaseWord returns the path of etcd's database for a command.
func (t *takeover) databaseWord() string {
	return words.LocalShell.Path(filepath.Join(t.dir.etcdSnap(), "db"))
}

// read finds out which of the etcd's files belong together.
func (t *takeover) read() error {
	log, err := wal.Load(t.fs, t.dir.etcdLog())
	if errors.Is(err, os.ErrPermission) || vfs.IsUnreadable(err) { // the log is not lost
		return fmt.Errorf("cairn: the log of the etcd in %s: %w", t.dir.Path, err)
	}
	if err != nil {
		return fmt.Errorf("cairn: the log of the etcd in %s: %w. %s", t.dir.Path, err, t.byHand())
	}
	s := &t.state
	s.log, s.db = log, t.etcd.db
	if s.applied, err = machine.AppliedIndex(s.db.Engine()); err != nil {
		return err
	}
	start := log.Start.Index
	if s.applied < start {
		path := filepath.Join(t.dir.etcdSnap(), fmt.Sprintf("%016x.snap.db", start))
		if s.db, err = snapshot.OpenFile(t.fs, path); err != nil {
			return fmt.Errorf("cairn: the database of the etcd in %s is at index %d, but its log begins "+
				"behind %d: %w. %s", t.dir.Path, s.applied, start, err, t.byHand())
		}
		if s.applied, err = machine.AppliedIndex(s.db.Engine()); err == nil && s.applied < start {
			err = fmt.Errorf("cairn: %s is at index %d", path, s.applied)
		}
		if err != nil {
			return errors.Join(err, s.db.Close())
		}
	}
	if s.applied > s.last() && !t.NewCluster {
		return fmt.Errorf("cairn: the log of the etcd in %s ends at entry %d, but its database has "+
			"entry %d: entries are lost. To begin a new cluster with the database, use "+
			"\"cairn restore %s --skip-hash-check\". For a backup of \"etcdctl backup\", start once with "+
			"--force-new-cluster",
			t.dir.Path, s.last(), s.applied, t.databaseWord())
	}
	s.term = log.Start.Term
	if before := s.entries(start, s.applied); len(before) > 0 {
		s.term = before[len(before)-1].GetTerm()
	}
	if t.schema, err = machine.StorageVersion(s.db.Engine()); err != nil {
		return err
	}
	if err := machine.CheckVersion(s.db.Engine()); err != nil {
		return fmt.Errorf("%s: %w", t.dir.Path, err)
	}
	return t.checkGap()
}

// checkGap returns an error if the member would apply one of the committed entries that are not in
// the database in another way than an etcd does.
func (t *takeover) checkGap() error {
	s := &t.state
	commit := min(max(s.applied, s.log.HardState.GetCommit()), s.last())
	restricted, err := restricted(s.db.Engine())
	if err != nil {
		return err
	}
	for _, e := range s.entries(s.applied, commit) {
		if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
			continue
		}
		c, err := wire.ParseCommand(e.GetData())
		if err != nil || !c.Kind.Known() {
			return &machine.UnknownEntryError{Index: e.GetIndex(), Kind: c.Kind}
		}
		if machine.EtcdsDiffer(&c, restricted) {
			return fmt.Errorf("cairn: entry %d of the log is not in the database of the etcd in %s, and "+
				"versions of etcd differ in how they apply it. Start the etcd once more, stop it with "+
				"SIGTERM, and try again", e.GetIndex(), t.dir.Path)
		}
	}
	return nil
}

// restricted reports whether users or alarms restrict what a txn may do.
func restricted(eng engine.Engine) (bool, error) {
	found := false
	err := eng.Scan(engine.Alarm, nil, nil, func(_, _ []byte) bool {
		found = true
		return false
	})
	if err != nil || found {
		return found, err
	}
	users, err := auth.Open(eng)
	return err == nil && users.Enabled(), err
}

// write makes the database.
func (t *takeover) write(ctx context.Context) error {
	eng, err := pebble.Open(t.fs, filepath.Join(t.tmp(), layout.FirstDatabase), pebble.Options{})
	if err != nil {
		return err
	}
	report := progressOf(t.state.db, t.Progress)
	var records census // of restored data
	err = t.state.db.Load(ctx, eng, func(s engine.Space, key, value []byte) bool {
		report()
		if s == engine.Key && t.restored() {
			records.add(key, value) // the start reports a damaged record
		}
		return true
	})
	if err == nil {
		err = machine.LowerVersion(eng)
	}
	if err == nil {
		err = t.members(eng)
	}
	if err == nil {
		err = t.noteHistory(records.newestOf(eng))
	}
	if err == nil { // the cairns beside this etcd have applied machine.BesideEtcd
		b := eng.NewBatch()
		once.SetBesideEtcd(b)
		err = eng.Commit(b)
	}
	if err == nil {
		err = eng.Flush()
	}
	return errors.Join(err, eng.Close())
}

// restored reports whether a tool of etcd has restored the data, and no leader has continued them.
func (t *takeover) restored() bool {
	log := t.state.log
	return log.Start.Index > 0 && log.Start.Term == machine.FoundingTerm && len(log.Entries) == 0 &&
		t.state.applied == log.Start.Index
}

func (t *takeover) noteHistory(eng engine.Engine) error {
	if !t.restored() {
		return machine.NoteEtcdInHistory(eng)
	}
	m, err := machine.Open(machine.Config{}, eng)
	if err != nil {
		return err
	}
	return m.RestoredByEtcd()
}

// members gives the database the members that raft knows. etcd 3.4 and 3.5 have them in their v2
// store, together with the keys of the v2 API.
func (t *takeover) members(eng engine.Engine) error {
	b := eng.NewBatch()
	machine.SetApplied(b, t.state.applied, t.state.term)
	if t.schema == machine.Unversioned {
		v, err := t.adopt(eng, b)
		if err != nil {
			return err
		}
		t.conf = v.ConfState()
		return eng.Commit(b)
	}
	conf, err := machine.ConfState(eng)
	if err != nil {
		return err
	}
	table, err := cluster.Open(eng)
	if err != nil {
		return err
	}
	if recorded := table.View().ConfState(); t.sameMembersSinceStart(recorded) {
		conf = t.state.log.Start.ConfState
	} else if conf == nil {
		conf = recorded
	}
	dropped, err := table.Follow(b, conf)
	if err != nil {
		return err
	}
	for _, m := range dropped {
		t.result.Warnings = append(t.result.Warnings, fmt.Sprintf("the etcd had a record of member %s "+
			"(%s), which is not a member of the cluster: it is left out", m.ID, m.Name))
	}
	t.conf = conf
	if err := machine.SetConfState(b, conf); err != nil {
		return err
	}
	return eng.Commit(b)
}

// sameMembersSinceStart reports whether the beginning of the log names the present members. Then
// the list in the database may be wrong: "etcdutl snapshot restore" leaves that of the old cluster
// there, and etcd writes a new one only when members change. recorded are the members that have a
// record. They show whether changes in the log were refused.
func (t *takeover) sameMembersSinceStart(recorded *raftpb.ConfState) bool {
	start := t.state.log.Start
	if len(start.ConfState.GetVoters()) == 0 {
		return false
	}
	return start.ConfState.Equivalent(recorded) == nil || !slices.ContainsFunc(
		t.state.entries(start.Index, t.state.applied),
		func(e *raftpb.Entry) bool { return e.GetType() != raftpb.EntryNormal })
}

// adopt copies members, cluster version and v2 keys from the etcd's v2 store, as it is after the
// last entry in the database.
func (t *takeover) adopt(eng engine.Engine, b engine.Batch) (*cluster.View, error) {
	s := &t.state
	store, err := t.etcd.store(s.log.Start.Index)
	if err != nil {
		return nil, err
	}
	aside := mem.New()
	m, err := machine.Open(t.Machine, aside)
	if err != nil {
		return nil, err
	}
	if err := m.Adopt(store, s.entries(s.log.Start.Index, s.applied)); err != nil {
		return nil, err
	}
	for _, space := range []engine.Space{
		engine.Members, engine.MembersRemoved, engine.Tree, engine.Cluster,
	} {
		if space != engine.Cluster { // this one has other data, too
			b.DeleteRange(space, nil, nil)
		}
		if err := aside.Scan(space, nil, nil, func(k, v []byte) bool {
			b.Set(space, k, v)
			return true
		}); err != nil {
			return nil, err
		}
	}
	return m.View().Cluster, nil
}

// writeLog makes a log that continues the database. It has all entries that this member has
// promised to keep, and its last vote.
func (t *takeover) writeLog() error {
	s := &t.state
	dir := filepath.Join(t.tmp(), "wal")
	if t.dir.WALPath != "" || t.inPlace {
		dir = t.outside(layout.TmpSuffix)
		if err := t.fs.RemoveAll(dir); err != nil {
			return err
		}
	}
	first := continued(s.log, s.applied, s.term, t.conf)
	first.Short = true
	log, err := wal.CreateFrom(t.fs, dir, s.log.Metadata, first, t.Log)
	if err != nil {
		return err
	}
	return log.Close()
}
