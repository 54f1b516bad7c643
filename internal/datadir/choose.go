package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// source says which of the data in a directory a start uses.
type source int

const (
	ownData      source = iota // those of Dir.member, if there are any
	etcdData                   // those of the etcd in member/, after a conversion
	restoredData               // those of the cairn in member/, in place of those in cairn/
)

// choose decides which data a start uses. It returns an error if there are two versions, and choice
// does not name one. The caller closes etcd, unless it is nil.
func (d Scanned) choose(choice string) (use source, etcd *Etcd, err error) {
	own := d.Taken || d.HasDatabase
	// Beside the data of a cairn, a damaged file is no second version.
	etcd, err = d.OpenEtcd()
	if err != nil && (!own || errors.Is(err, snapshot.ErrInUse) || diskFailed(err)) {
		return 0, nil, err
	}
	switch {
	case d.Taken:
		use, err = d.chooseTaken(etcd, choice)
	case etcd == nil, etcd.empty() && (own || !etcd.hasLog()):
		use = ownData
	case !own && choice != Again && etcd.takenBefore():
		err = fmt.Errorf("cairn: the files of the etcd in %s were taken over before, and lack all "+
			"later writes. The member kept its data in %s or beside a link, and they are not "+
			"there now: bring them back. Or start once with --take-over=again to lose these writes",
			d.etcdMember(), filepath.Join(d.Path, layout.TakenDir))
	case !own || choice == Again:
		use = etcdData
	case choice != Keep && !etcd.withinLog():
		err = fmt.Errorf("cairn: %s has the database of a cairn, and one of an etcd that does not "+
			"belong to its log. If %s is a backup, restore it with \"cairn restore\". Or start "+
			"once with --take-over=keep to go on with the data of cairn",
			d.Home, filepath.Join(d.etcdSnap(), "db"))
	}
	if etcd != nil {
		err = cmp.Or(etcd.unread, err)
	}
	return use, etcd, err
}

// diskFailed reports whether an error hides what the files of an etcd have. Files that belong to
// another user do not keep a member from its own data.
func diskFailed(err error) bool {
	return vfs.IsUnreadable(err) && !errors.Is(err, os.ErrPermission)
}

// noteRead returns its argument.
func (e *Etcd) noteRead(err error) error {
	if diskFailed(err) {
		e.unread = cmp.Or(e.unread, err)
	}
	return err
}

func (e *Etcd) loadLog(dir string) (*wal.Recovered, error) {
	log, err := wal.Load(e.dir.fs(), dir)
	return log, e.noteRead(err)
}

func (e *Etcd) hasLog() bool {
	found, err := wal.Exists(e.dir.fs(), e.dir.etcdLog())
	return e.noteRead(err) != nil || found
}

// takenBefore reports whether a cairn has served beside these files. The releases up to 0.4.0 wrote
// no mark, but their log may have outlasted the container in --wal-dir.
func (e *Etcd) takenBefore() bool {
	d, p := e.dir, e.dir.probe()
	marked, inPlace := p.Exists(filepath.Join(d.etcdSnap(), takenMark)), d.memberKeepsName(p)
	if e.noteRead(p.Err()) != nil || marked {
		return true
	}
	if d.WALPath == "" || !inPlace {
		return false
	}
	later, err := e.loadLog(filepath.Join(d.WALPath, layout.TakenDir))
	if err != nil {
		return false
	}
	log, err := e.loadLog(d.WALPath)
	if err != nil || log.Metadata != later.Metadata {
		return false
	}
	return cmp.Or(cmp.Compare(later.HardState.GetTerm(), log.HardState.GetTerm()),
		cmp.Compare(lastIndex(later), max(lastIndex(log), e.applied()))) > 0
}

// chooseTaken is choose for a member in cairn/.
func (d Scanned) chooseTaken(etcd *Etcd, choice string) (source, error) {
	o, err := readOrigin(d.fs(), d.Home)
	if err != nil {
		return 0, err
	}
	beside, err := d.in(layout.MemberDir).Scan()
	if err != nil {
		return 0, err
	}
	fate := replaced
	if etcd != nil {
		fate = etcd.fateSince(o)
	}
	other, what := etcdData, d.etcdMember()+" was replaced"
	switch {
	case fate == untouched:
		return ownData, nil
	case fate == hasRun:
		what = "an etcd has run on " + d.Path
	case beside.HasDatabase:
		other = restoredData
	case etcd == nil || etcd.empty(): // deleted, as a whole or in part
		return ownData, nil
	}
	text := "cairn: " + what + " since this member has taken over its data, so there are two " +
		"versions of the data. "
	if fate == hasRun {
		if others, err := d.hasOthers(); err != nil {
			return 0, err
		} else if others {
			// Either version lacks entries or votes that the other one has acknowledged.
			return 0, errors.New(text + "Neither may be used in a cluster of several members: " +
				"remove this member with \"cairn ctl member remove\", add it again, and start it " +
				"with an empty data directory")
		}
	}
	switch choice {
	case Again:
		return other, nil
	case Keep:
		return ownData, nil
	}
	return 0, fmt.Errorf("%sStart once with --take-over=keep to go on with the data in %s, which "+
		"cairn has served, or with --take-over=again to use those in %s",
		text, d.Home, d.etcdMember())
}

// fate is what has happened to the data of an etcd since a take-over.
type fate int

const (
	untouched fate = iota // tools may have opened or defragmented the database
	hasRun
	replaced
)

func (e *Etcd) fateSince(o origin) fate {
	d, applied := e.dir, e.applied()
	log, err := e.loadLog(d.etcdLog())
	if err != nil {
		log = &wal.Recovered{} // an operator may delete it
	} else if log.HardState.GetTerm() <= machine.FoundingTerm && e.logIsNewer() {
		return replaced // all restored directories have the same indexes
	}
	applied = max(applied, log.Start.Index) // as takeover.read does
	if e.db.Change() == o.Change && applied >= o.Applied {
		return untouched
	}
	if mine, myErr := d.takenLog(); e.noteRead(myErr) == nil && err == nil {
		if log.Metadata != mine.Metadata {
			return replaced
		}
		if log.HardState.GetTerm() > mine.HardState.GetTerm() {
			return hasRun
		}
	}
	switch {
	case applied > o.Applied:
		return hasRun
	case applied < o.Applied:
		return replaced
	}
	return untouched
}

// logIsNewer reports whether the log of the etcd was written after the take-over.
func (e *Etcd) logIsNewer() bool {
	d := e.dir
	taken, err := d.fs().Stat(filepath.Join(d.Home, layout.OriginFile))
	names, listErr := d.fs().List(d.etcdLog())
	if e.noteRead(cmp.Or(err, listErr)) != nil {
		return false
	}
	return slices.ContainsFunc(names, func(n string) bool {
		info, err := d.fs().Stat(filepath.Join(d.etcdLog(), n))
		return e.noteRead(err) == nil && isSegment(n) && info.ModTime().After(taken.ModTime())
	})
}

// applied is the last entry in the database, 0 if it cannot be read.
func (e *Etcd) applied() uint64 {
	index, err := machine.AppliedIndex(e.db.Engine())
	if e.noteRead(err) != nil {
		return 0
	}
	return index
}

// empty reports whether the database is as a failed start of an etcd leaves it.
func (e *Etcd) empty() bool {
	found := false
	for _, s := range []engine.Space{engine.Key, engine.Members} {
		err := e.db.Engine().Scan(s, nil, nil, func(_, _ []byte) bool {
			found = true
			return false
		})
		if e.noteRead(err) != nil {
			return false
		}
	}
	return !found && e.applied() == 0
}

// withinLog reports whether the etcd has made its database from the log of the cairn. Then the log
// has everything that the etcd has done, and the cairn can go on with it.
func (e *Etcd) withinLog() bool {
	log, err := e.loadLog(e.dir.Log)
	at := e.applied()
	return err == nil && (at == 0 || log.Start.Index <= at && at <= lastIndex(log))
}

// takenLog reads the log of a member in cairn/.
func (d Scanned) takenLog() (*wal.Recovered, error) {
	rec, err := wal.Load(d.fs(), d.Log)
	if errors.Is(err, wal.ErrNotFound) { // format 1, after an interrupted --take-over=again
		return wal.Load(d.fs(), d.Log+layout.OldSuffix)
	}
	return rec, err
}

// hasOthers reports whether the cluster of a stopped member has other members.
func (d Scanned) hasOthers() (bool, error) {
	rec, err := d.takenLog()
	if err != nil {
		return false, err
	}
	eng, _, err := readDatabase(d)
	if err != nil {
		return false, err
	}
	defer func() { _ = eng.Close() }()
	table, err := cluster.Open(eng)
	if err != nil {
		return false, err
	}
	members, err := membersAt(table.View(), rec.Entries)
	return len(members) > 1, err
}

// scanOneVersion returns an error unless a start would use the data of a cairn without a question.
func (d Dir) scanOneVersion() (Scanned, error) {
	s, err := d.scanOwn()
	if err != nil {
		return s, err
	}
	_, etcd, err := s.choose(Refuse)
	if etcd != nil {
		_ = etcd.Close()
	}
	return s, err
}
