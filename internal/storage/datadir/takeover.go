package datadir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// takenDir is the directory of a member that has taken over the data of an etcd. It is beside
	// the directory of the etcd.
	takenDir   = "cairn"
	oldSuffix  = ".old" // of what --take-over=again has replaced
	originFile = "origin.json"
	takeLock   = "takeover.lock"
	maxOrigin  = 64 << 10 // bytes in originFile
	// guardFile explains the directory that keeps an etcd from starting.
	guardFile = "README.txt"
)

// The values of TakeOver.Choice: what to do if an etcd has run on its data after this member had
// taken them over.
const (
	Refuse = ""      // return an error
	Again  = "again" // use the etcd's data, and keep those of this member in cairn.old
	Keep   = "keep"  // go on with the data of this member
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

// origin is the content of originFile.
type origin struct {
	// Schema is the version of the etcd's database, as etcd names it.
	Schema string `json:"schema"`
	// Applied is the last entry whose effect is in the converted database.
	Applied uint64 `json:"applied"`
	// Change is the number of the last change of the etcd's database file. An etcd that starts on
	// the file raises it.
	Change uint64 `json:"change"`
}

// taken reports whether the member in the directory has taken over the data of an etcd.
func (d Dir) taken() bool {
	_, err := d.fs().Stat(filepath.Join(d.Path, takenDir, originFile))
	return err == nil
}

// TakeOver makes a member of the etcd's data, with the same cluster, members, keys, leases and
// users. Its files are beside those of the etcd, which stay as they are. If that has happened
// before, it returns nil. A crash leaves nothing that a later start uses.
func (e *Etcd) TakeOver(ctx context.Context, o TakeOver) (*Taken, error) {
	d := e.dir
	if d.taken() {
		again, err := e.compareOrigin(o.Choice)
		if err != nil || !again {
			return nil, err
		}
	} else if other := filepath.Join(d.Path, takenDir); isDir(d.fs(), other) {
		return nil, fmt.Errorf("cairn: the data of the etcd in %s are taken over into %s, but there is "+
			"another directory of this name: move it away", d.Path, other)
	}
	t := &takeover{TakeOver: o, dir: d, fs: d.fs(), etcd: e, replaces: d.taken(), result: &Taken{}}
	tmp := t.tmp()
	if err := MakeDir(t.fs, tmp); err != nil {
		return nil, err
	}
	lock, err := t.fs.Lock(filepath.Join(tmp, takeLock))
	if err != nil {
		return nil, fmt.Errorf("cairn: another process takes over %s (%w)", d.Path, err)
	}
	if t.replaces != d.taken() {
		err = fmt.Errorf("cairn: another process has just taken over %s", d.Path)
	} else {
		err = t.run(ctx)
	}
	if err != nil && !t.committed {
		err = errors.Join(err, t.fs.RemoveAll(tmp))
	}
	if err = errors.Join(err, lock.Close()); err != nil {
		return nil, err
	}
	return t.result, nil
}

// compareOrigin returns an error if an etcd has run on its data since this member has taken them
// over, and choice does not say what to do. again asks for another take-over.
func (e *Etcd) compareOrigin(choice string) (again bool, err error) {
	d := e.dir
	o, err := readOrigin(d.fs(), d.member())
	if err != nil || o.Change == e.db.Change() {
		return false, err
	}
	text := fmt.Sprintf("cairn: an etcd has run on %s since this member has taken over its data, so "+
		"there are two versions of the data. ", d.Path)
	others, err := d.hasOthers()
	if err != nil {
		return false, err
	}
	if others {
		// Either version lacks entries or votes that the other one has acknowledged.
		return false, errors.New(text + "Neither may be used in a cluster of several members: remove " +
			"this member with \"cairn ctl member remove\", add it again, and start it with an empty " +
			"data directory")
	}
	if choice != Again && !d.HasLog() {
		return false, errors.New(text + "A start with --take-over=again was interrupted: start once " +
			"more with it")
	}
	switch choice {
	case Again:
		return true, nil
	case Keep:
		o.Change = e.db.Change()
		return false, errors.Join(d.guard(), writeOrigin(d.fs(), d.member(), o))
	}
	return false, errors.New(text + "Start once with --take-over=keep to go on with the data of cairn, " +
		"or with --take-over=again to use the data of the etcd")
}

// hasOthers reports whether the cluster of a stopped member has other members.
func (d Dir) hasOthers() (bool, error) {
	rec, err := wal.Load(d.fs(), d.WAL())
	if errors.Is(err, wal.ErrNotFound) { // an interrupted replaceOld has moved it
		rec, err = wal.Load(d.fs(), d.WAL()+oldSuffix)
	}
	if err != nil {
		return false, err
	}
	eng, err := d.openDatabase(pebble.Options{ReadOnly: true})
	if err != nil {
		return false, err
	}
	defer eng.Close()
	table, err := cluster.Open(eng)
	if err != nil {
		return false, err
	}
	members, err := membersAt(table.View(), rec.Entries)
	return len(members) > 1, err
}

func readOrigin(fs vfs.FS, dir string) (o origin, err error) {
	path := filepath.Join(dir, originFile)
	b, err := vfs.ReadFile(fs, path, maxOrigin)
	if err != nil {
		return o, err
	}
	if err := json.Unmarshal(b, &o); err != nil {
		return o, fmt.Errorf("cairn: %s: %w", path, err)
	}
	return o, nil
}

func writeOrigin(fs vfs.FS, dir string, o origin) error {
	b, err := json.Marshal(o)
	if err != nil {
		return err
	}
	tmp := filepath.Join(dir, originFile+tmpSuffix)
	if err := vfs.WriteFile(fs, tmp, append(b, '\n')); err != nil {
		return err
	}
	if err := fs.Rename(tmp, filepath.Join(dir, originFile)); err != nil {
		return err
	}
	return vfs.SyncDir(fs, dir)
}

// takeover is one run of TakeOver.
type takeover struct {
	TakeOver
	dir       Dir
	fs        vfs.FS
	etcd      *Etcd
	state     etcdState
	schema    string
	conf      *raftpb.ConfState
	result    *Taken
	replaces  bool // the data of this member, because the operator has chosen Again
	committed bool
}

func (t *takeover) tmp() string { return filepath.Join(t.dir.Path, takenDir+tmpSuffix) }

func (t *takeover) run(ctx context.Context) error {
	if err := t.read(); err != nil {
		return err
	}
	if t.state.db != t.etcd.db {
		defer t.state.db.Close()
	}
	if err := checkSpace(t.fs, t.dir.Path, t.state.db.Length()); err != nil {
		return err
	}
	if err := removeAllBut(t.fs, t.tmp(), takeLock); err != nil {
		return err
	}
	if err := t.write(ctx); err != nil {
		return err
	}
	if err := t.writeLog(); err != nil {
		return err
	}
	return t.commit()
}

// read finds out which of the etcd's files belong together.
func (t *takeover) read() error {
	log, err := wal.Load(t.fs, t.dir.etcdLog())
	if err != nil {
		return fmt.Errorf("cairn: the log of the etcd in %s: %w", t.dir.Path, err)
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
				"behind %d: %w", t.dir.Path, s.applied, start, err)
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
			t.dir.Path, s.last(), s.applied, filepath.Join(t.dir.etcdSnap(), "db"))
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
	eng, err := pebble.Open(t.fs, filepath.Join(t.tmp(), firstDatabase), pebble.Options{})
	if err != nil {
		return err
	}
	report := progressOf(t.state.db, t.Progress)
	err = t.state.db.Load(ctx, eng, func(engine.Space, []byte, []byte) bool {
		report()
		return true
	})
	if err == nil {
		err = machine.LowerVersion(eng)
	}
	if err == nil {
		err = t.members(eng)
	}
	if err == nil {
		err = eng.Flush()
	}
	return errors.Join(err, eng.Close())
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
	if t.dir.WALPath != "" {
		dir = t.outside(tmpSuffix)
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

// commit gives the directory its final name. Only then is there a member.
func (t *takeover) commit() error {
	o := origin{Schema: t.schema, Applied: t.state.applied, Change: t.etcd.db.Change()}
	if err := writeOrigin(t.fs, t.tmp(), o); err != nil {
		return err
	}
	if err := t.dir.guard(); err != nil {
		return err
	}
	if err := t.replaceOld(); err != nil {
		return err
	}
	if t.dir.WALPath != "" {
		if err := t.fs.Rename(t.outside(tmpSuffix), t.outside("")); err != nil {
			return err
		}
		if err := vfs.SyncDir(t.fs, t.dir.WALPath); err != nil {
			return err
		}
	}
	final := filepath.Join(t.dir.Path, takenDir)
	if err := t.fs.Rename(t.tmp(), final); err != nil {
		return err
	}
	t.committed = true
	_ = t.fs.Remove(filepath.Join(final, takeLock)) // it has no use any more
	t.result.Version = t.schema
	t.result.Applied = t.state.applied
	t.result.Later = len(t.state.entries(t.state.applied, t.state.last()))
	return vfs.SyncDir(t.fs, t.dir.Path)
}

// outside is the directory of a log that is not in the data directory.
func (t *takeover) outside(suffix string) string {
	return filepath.Join(t.dir.WALPath, takenDir+suffix)
}

// replaceOld moves the data of this member away, if they are to be replaced. The log goes first,
// because the next start deletes a log without a database.
func (t *takeover) replaceOld() error {
	if !t.replaces {
		if t.dir.WALPath == "" {
			return nil
		}
		return t.fs.RemoveAll(t.outside("")) // a crash has left it
	}
	dirs := []string{t.dir.Path}
	if t.dir.WALPath != "" {
		dirs = []string{t.dir.WALPath, t.dir.Path}
	}
	for _, dir := range dirs {
		now, old := filepath.Join(dir, takenDir), filepath.Join(dir, takenDir+oldSuffix)
		if !isDir(t.fs, now) {
			continue // a crash has come between the two
		}
		if err := t.fs.RemoveAll(old); err != nil {
			return err
		}
		if err := t.fs.Rename(now, old); err != nil {
			return err
		}
		if err := vfs.SyncDir(t.fs, dir); err != nil {
			return err
		}
	}
	return nil
}

// guard keeps an etcd from starting on its old data: it would have forgotten what the cluster has
// acknowledged since. An etcd refuses a data directory of a member with a directory "proxy" in it.
func (d Dir) guard() error {
	if isDir(d.fs(), d.proxy()) {
		return nil
	}
	text := "A cairn has taken over the data of the etcd in this directory. This directory \"proxy\" " +
		"keeps the etcd\nfrom starting on its old data, which lack everything that was written since.\n\n" +
		"To go back to the old data, stop all members of the cluster, and delete the directories " +
		"\"proxy\" and \"cairn\"\non all machines.\n"
	tmp := d.proxy() + tmpSuffix
	if err := MakeDir(d.fs(), tmp); err != nil {
		return err
	}
	if err := vfs.WriteFile(d.fs(), filepath.Join(tmp, guardFile), []byte(text)); err != nil {
		return err
	}
	if err := vfs.SyncDir(d.fs(), tmp); err != nil {
		return err
	}
	if err := d.fs().Rename(tmp, d.proxy()); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs(), d.Path)
}
