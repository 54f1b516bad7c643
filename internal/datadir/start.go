package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/datadir/layout"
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

	dir      Scanned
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
	s := &Start{keep: o.Choice == Keep}
	err := s.lockAndScan(d)
	if err == nil {
		err = s.examine(ctx, o)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// lockAndScan finds the state that holds under the locks.
func (s *Start) lockAndScan(d Dir) (err error) {
	s.dir, err = d.ScanKnown()
	if err := cmp.Or(err, s.dir.DataLink.Err()); err != nil {
		return err
	}
	if s.dir.Taken || s.dir.HasEtcd || s.dir.Switching {
		s.namesLock, err = d.lockNames()
		if err := s.scanAfter(err); err != nil {
			return err
		}
	}
	if s.dir.Switching {
		if err := s.scanAfter(s.dir.finishSwitch()); err != nil {
			return err
		}
	}
	s.logLock, err = s.dir.lockLog()
	return err
}

// scanAfter scans the directory again, unless the step before has failed.
func (s *Start) scanAfter(err error) error {
	if err == nil {
		s.dir, err = s.dir.Scan()
	}
	return err
}

// Dir returns the directory. After Commit, its paths are those of the running member.
func (s *Start) Dir() Scanned { return s.dir }

func (s *Start) examine(ctx context.Context, o TakeOver) (err error) {
	d := s.dir
	if s.use, s.etcd, err = d.choose(o.Choice); err != nil {
		return err
	}
	switch s.use {
	case etcdData:
		s.Taken = &Taken{}
		s.takeover = &takeover{TakeOver: o, dir: s.dir, fs: d.FS, etcd: s.etcd, result: s.Taken}
		if s.Log, err = s.takeover.convert(ctx); err == nil {
			d, err = d.in(s.takeover.home()).Scan()
		}
	case restoredData:
		if d, err = d.in(layout.MemberDir).Scan(); err == nil {
			s.Log, err = d.logForStart()
		}
	default:
		s.Log, err = d.logForStart()
	}
	if err != nil || s.Log == nil {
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

// logForStart returns nil for a new member.
func (d Scanned) logForStart() (*wal.Recovered, error) {
	if action, err := layout.Plan(d.State, layout.Start); action != layout.Open {
		return nil, err
	}
	if err := d.checkExported(); err != nil {
		return nil, err
	}
	return d.loadLog()
}

// loadLog reads the log without a change.
func (d Scanned) loadLog() (*wal.Recovered, error) {
	rec, err := wal.Load(d.fs(), d.Log)
	var damage *wal.CorruptError
	if errors.As(err, &damage) {
		return nil, fmt.Errorf("%w. %s", err, d.AdviceWithoutLog())
	}
	return rec, err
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
	case s.keep && s.etcd != nil && d.Taken:
		err = s.etcd.acceptChanges()
	case s.etcd != nil && !d.Taken:
		s.warn("an etcd was started on %s: its files get the suffix %s, and cairn does not use "+
			"them", d.Path, etcdSuffix)
	}
	s.closeEtcd()
	if err == nil && s.use == etcdData && s.takeover.inPlace {
		err = d.switchInPlace()
	}
	if s.use != ownData {
		err = s.scanAfter(err)
	}
	if err != nil {
		return err
	}
	if err := s.dir.Create(); err != nil {
		return fmt.Errorf("cairn: cannot make the data directory %s: %w", d.Path, err)
	}
	if err := stamp(d.FS, s.dir.Home, rollbackFormat); err != nil {
		return err
	}
	if s.dir.Taken {
		if err := s.scanAfter(s.settle()); err != nil || s.dir.Taken {
			return err
		}
	}
	if err := s.dir.dropEmptied(); err != nil {
		return err
	}
	if err := s.warnOfOtherDisks(); err != nil {
		return err
	}
	return d.unguard()
}

// dropEmptied deletes the directories that a crash has left after their database had moved up.
func (d Scanned) dropEmptied() error {
	for _, left := range []string{d.Staging.Path, d.ready()} {
		p := d.probe()
		emptied := d.HasDatabase && p.Exists(left) &&
			!p.Exists(filepath.Join(left, layout.FirstDatabase))
		err := p.Err()
		if err == nil && emptied {
			err = d.fs().RemoveAll(left)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// settle moves the member to member/, unless that directory cannot give up its name.
func (s *Start) settle() error {
	d := s.dir
	from, to := d.Home, d.etcdMember()
	if err := d.guard(); err != nil {
		return err
	}
	p := d.probe()
	missing, hasEtcdLog := !p.Exists(to), d.WALPath != "" && p.Exists(d.WALPath)
	pinned := p.KeepsName(from) || d.memberKeepsName(p)
	if err := p.Err(); err != nil {
		return err
	}
	var err error = errno.Busy
	if !pinned {
		err = d.settle()
	}
	switch {
	case errno.IsUnmovable(err):
		s.warn("the data of this member stay in %s, because a link or a mount point keeps it from "+
			"becoming %s. They may be on another disk, and scripts that copy or delete %[2]s miss "+
			"them. Stop the member, move etcd's files out of %[2]s, move the files of %[1]s into "+
			"it, and start again", from, to)
		s.markTaken(d.etcdSnap())
		if hasEtcdLog { // they would take priority after that move
			return hideSegments(d.FS, d.WALPath)
		}
	case err != nil:
		return err
	case missing:
		s.warn("%s was missing, but the data of this member were in %s. They are in %[1]s now: "+
			"to wipe the member, delete it again", to, from)
	case s.Taken == nil:
		s.warn("moved the data of this member from %s to %s, and what was there to %s",
			from, to, filepath.Join(to, layout.EtcdAside))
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
