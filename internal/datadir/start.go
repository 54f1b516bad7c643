package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"syscall"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Start is the start of a member on a data directory. It has two phases. Examine finds every reason
// in the files to refuse it, and the caller adds its own. Only Commit changes the directory.
type Start struct {
	// Log is the content of the log until Commit. It is nil for a new member.
	Log *wal.Recovered
	// Cluster has the members in the database. It is nil for a new member.
	Cluster *cluster.View
	// Holds is the position after the committed entries of the log.
	Holds history.Position
	// Taken is set if the data are those of an etcd.
	Taken *Taken
	// Warnings are for the operator, after Commit.
	Warnings []string

	dir      Dir
	use      source
	keep     bool // the operator has chosen Keep
	etcd     *Etcd
	takeover *takeover
	machine  *machine.Machine // its engine is closed

	namesLock io.Closer
	logLock   io.Closer
}

// Examine reads the log and the database. It converts the data of an etcd into a temporary
// directory. After an error, and after a Close without a Commit, all files are as they were. But it
// first completes a take-over in place that a crash has interrupted.
func (d Dir) Examine(ctx context.Context, o TakeOver) (*Start, error) {
	d.FS = d.fs()
	s := &Start{dir: d, keep: o.Choice == Keep}
	if err := s.examine(ctx, o); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Start) examine(ctx context.Context, o TakeOver) (err error) {
	d := s.dir
	if err := d.CheckFormat(); err != nil {
		return err
	}
	if err := d.checkLinks(); err != nil {
		return err
	}
	if d.taken() || d.hasEtcd() || d.switching() {
		if s.namesLock, err = d.lockNames(); err != nil {
			return err
		}
	}
	if d.switching() {
		if err := d.finishSwitch(); err != nil {
			return err
		}
	}
	if s.logLock, err = d.lockLog(); err != nil {
		return err
	}
	if s.use, s.etcd, err = d.choose(o.Choice); err != nil {
		return err
	}
	switch d = s.chosen(); {
	case s.use == etcdData:
		s.Taken = &Taken{}
		s.takeover = &takeover{TakeOver: o, dir: s.dir, fs: d.FS, etcd: s.etcd, result: s.Taken}
		s.Log, err = s.takeover.convert(ctx)
		d = s.dir.in(s.takeover.home())
	case !d.HasLog(), !d.HasMember() && d.leftLog():
		return d.CheckNew()
	default:
		if err = d.checkExported(); err == nil {
			s.Log, err = d.loadLog()
		}
	}
	if err != nil {
		return err
	}
	for _, file := range s.Log.Stale {
		s.Warnings = append(s.Warnings, "ignoring an incomplete log file that no start needs: "+file)
	}
	if s.machine, err = d.Databases(o.Machine, o.OpenFiles).examine(s.Log); err != nil {
		return err
	}
	s.Cluster = s.machine.View().Cluster
	s.Holds = machine.PositionAfter(s.machine.View().Position(), s.Log.Entries,
		s.Log.HardState.GetCommit())
	return errors.Join(checkKnown(s.Log, s.machine.Applied()), s.machine.Engine().Close())
}

// chosen is the directory with the data of a cairn that the start will use, until Commit.
func (s *Start) chosen() Dir {
	if s.use == restoredData {
		return s.dir.in(memberDir)
	}
	return s.dir
}

// loadLog reads the log without a change.
func (d Dir) loadLog() (*wal.Recovered, error) {
	rec, err := wal.Load(d.fs(), d.WAL())
	var damage *wal.CorruptError
	if errors.As(err, &damage) {
		return nil, fmt.Errorf("%w. %s", err, d.withoutLog())
	}
	return rec, err
}

// withoutLog tells what to do if the log is damaged or lost.
func (d Dir) withoutLog() string {
	from := d.Path
	if d.WALPath != "" {
		from += " --from-wal-dir " + d.WALPath
	}
	return "If the other members are a majority, replace this one. Otherwise \"cairn restore " +
		from + " --data-dir NEW-DIR\" begins a new cluster with the database"
}

func lastIndex(log *wal.Recovered) uint64 { return log.Start.Index + uint64(len(log.Entries)) }

// checkKnown returns the error with which the replay of the log would stop.
func checkKnown(log *wal.Recovered, applied uint64) error {
	for _, e := range log.Entries[applied-log.Start.Index:] {
		if e.GetIndex() > log.HardState.GetCommit() {
			break
		}
		if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
			continue
		}
		if c, err := wire.ParseCommand(e.GetData()); err != nil || !machine.Known(&c) {
			return &machine.UnknownEntryError{Index: e.GetIndex(), Kind: c.Kind}
		}
	}
	return nil
}

// Commit puts the data into member/, in the present format. A new member gets its directory, and
// needs CreateLog next. After a crash the next start goes on.
func (s *Start) Commit() (err error) {
	d := s.dir
	s.Log = nil // it is large, and OpenLog reads it again
	release(&s.logLock)
	switch {
	case s.use == etcdData:
		err = s.takeover.commit()
		s.Warnings = slices.Clone(s.Taken.Warnings)
	case s.use == restoredData:
		err = d.retire()
	case s.keep && s.etcd != nil && d.taken():
		err = s.etcd.acceptChanges()
	case s.etcd != nil && !d.taken():
		s.warn("an etcd was started on %s: its files get the suffix %s, and cairn does not use "+
			"them", d.Path, etcdSuffix)
	}
	s.closeEtcd()
	if err == nil && s.use == etcdData && s.takeover.inPlace {
		err = d.switchInPlace()
	}
	if err != nil {
		return err
	}
	if err := d.Create(); err != nil {
		return fmt.Errorf("cairn: cannot make the data directory %s: %w", d.Path, err)
	}
	if err := d.stamp(rollbackFormat); err != nil {
		return err
	}
	if d.taken() {
		if err := s.settle(); err != nil || d.taken() {
			return err
		}
	}
	for _, left := range []string{d.unfinished(), d.ready()} { // of a crash after the last step
		if exists(d.FS, left) && d.hasDatabase() &&
			!exists(d.FS, filepath.Join(left, firstDatabase)) {
			if err := d.FS.RemoveAll(left); err != nil {
				return err
			}
		}
	}
	s.warnOfOtherDisks()
	return d.unguard()
}

// settle moves the member to member/, unless that directory cannot give up its name.
func (s *Start) settle() error {
	d := s.dir
	from, to := d.member(), d.etcdMember()
	if err := d.guard(); err != nil {
		return err
	}
	missing := !exists(d.FS, to)
	var err error = syscall.EBUSY
	if !d.keepsName(from) && !d.memberKeepsName() {
		err = d.settle()
	}
	switch {
	case errors.Is(err, syscall.EBUSY), errors.Is(err, syscall.EXDEV):
		s.warn("the data of this member stay in %s, because a link or a mount point keeps it from "+
			"becoming %s. They may be on another disk, and scripts that copy or delete %[2]s miss "+
			"them. Stop the member, move etcd's files out of %[2]s, move the files of %[1]s into "+
			"it, and start again", from, to)
		s.markTaken(d.etcdSnap())
		if d.WALPath != "" && exists(d.FS, d.WALPath) { // they would take priority after that move
			return hideSegments(d.FS, d.WALPath)
		}
	case err != nil:
		return err
	case missing:
		s.warn("%s was missing, but the data of this member were in %s. They are in %[1]s now: "+
			"to wipe the member, delete it again", to, from)
	case s.Taken == nil:
		s.warn("moved the data of this member from %s to %s, and what was there to %s",
			from, to, filepath.Join(to, etcdAside))
	}
	return nil
}

func (s *Start) warn(format string, args ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...))
}

// Open is Databases.Open after Commit. It does not read the state a second time.
func (s *Start) Open(all *Databases, start uint64) (*machine.Machine, error) {
	return all.openExamined(start, s.machine)
}

// Close ends the start, with or without a Commit.
func (s *Start) Close() {
	if s.takeover != nil {
		s.takeover.abandon()
	}
	s.closeEtcd()
	release(&s.logLock)
	release(&s.namesLock)
}

func (s *Start) closeEtcd() {
	if s.etcd != nil {
		_ = s.etcd.Close() // it was only read
		s.etcd = nil
	}
}
