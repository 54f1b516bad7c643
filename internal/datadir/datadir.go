// Package datadir knows the layout of a data directory. It creates, opens, checks, copies and
// deletes what is in it:
//
//	member/wal/       the write-ahead log, unless --wal-dir names another directory
//	member/db/        the first database of the member
//	member/db-INDEX/  a database made of a snapshot from another member, at that log index; a
//	                  further one for the same index has a name that ends in -again
//	member/current    the name of the database in use; db if there is no such file
//	member/format     the number of the format
//	member/snap       a file that keeps an etcd from starting
//	member/etcd.old/  the files of the etcd whose data the member has taken over
//	proxy/cluster     the members that a proxy has found
//	fixtures/NAME/    a certificate that the server has made for itself
//
// During a take-over, and after one in format 1, the member is in cairn/. If --wal-dir names the
// directory of the etcd's log, the log of the member is in the directory cairn in it. A directory
// that is a link or a mount point is filled in its place: see places.go.
//
// A name that ends in .tmp belongs to something unfinished, which no start reads.
//
// A received snapshot becomes a new directory, while requests continue. In place, it would need one
// huge batch, or readers would see half of it. When it is durable and raft accepts it, the member
// marks the log, writes member/current, and switches. The old database stays for the reads in
// progress. After a crash, a start uses db-INDEX if the log begins at that index, and otherwise the
// current one. It deletes all others.
//
// The package opens log and state together, but must not run a member.
package datadir

import (
	"cmp"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// Dir is a data directory. It may not exist yet.
type Dir struct {
	// FS is the file system; nil stands for that of the operating system.
	FS vfs.FS
	// Path is the data directory.
	Path string
	// WALPath is the directory of the write-ahead log; "" stands for its default place in Path.
	WALPath string
	// Logger gets the warnings of the databases. It may be nil.
	Logger *slog.Logger
	// QuotaBytes tells the databases when to free space sooner: see pebble.Options.Quota.
	QuotaBytes int64
	// Memory sets the sizes of the buffers of the databases.
	Memory memory.Limit
	// Sabotage is for tests.
	Sabotage Sabotage

	home string // the directory of the member in Path; "" stands for the one that a start uses
}

// readFS saves the search for the owner of new files.
func (d Dir) readFS() vfs.FS { return cmp.Or(d.FS, vfs.OS()) }

func (d Dir) fs() vfs.FS {
	if d.FS == nil {
		return vfs.OSAs(d.Homes()...)
	}
	return d.FS
}

// Homes are the directories that may have the data. New files belong to their owner.
func (d Dir) Homes() []string {
	return []string{filepath.Join(d.Path, layout.TakenDir), d.etcdMember()}
}

// in returns the member in a directory of this name.
func (d Dir) in(home string) Dir {
	d.home = home
	return d
}

func (d Dir) proxy() string { return filepath.Join(d.Path, layout.ProxyDir) }

// ProxyCluster is the file in which a proxy keeps the members that it has found.
func (d Dir) ProxyCluster() string { return filepath.Join(d.proxy(), "cluster") }

// Certificates is the directory for the certificate that the server makes for itself. side is
// "client" or "peer".
func (d Dir) Certificates(side string) string {
	return filepath.Join(d.Path, layout.CertificatesDir, side)
}

// DataDisk returns the directory for whose disk the operator has to provide space.
func (d Scanned) DataDisk() string {
	if p := d.probe(); p.IsVolume(d.Home) || p.Err() != nil {
		return d.Home
	}
	return d.Path
}

// scanOwn returns an error if the directory has the data of a newer cairn, or those of an etcd
// that no member has taken over.
func (d Dir) scanOwn() (Scanned, error) {
	s, err := d.ScanKnown()
	if err == nil {
		_, err = layout.Plan(s.State, layout.ReadData)
	}
	return s, err
}

// Create makes the directories of a member and, if they exist already, leaves them as they are.
func (d Scanned) Create() error { return MakeDir(d.fs(), d.Home) }

// CreateLog makes the log of a new member. The logs of a new cluster's first members all begin with
// the same entries, which add these members. The log of a member that joins a running cluster
// begins without entries: first is empty. After a crash the log is there as a whole or not at all.
func (d Dir) CreateLog(me, id cluster.ID, first []cluster.Member, o wal.Options) error {
	at, err := d.locate()
	if err != nil {
		return err
	}
	if err := MakeDir(d.fs(), filepath.Dir(at.Log)); err != nil {
		return err
	}
	// An earlier start may have been killed before it had made the names of directories durable.
	if err := syncNames(d.fs(), at.Home); err != nil {
		return err
	}
	var begin wal.Beginning
	if len(first) > 0 {
		entries, err := cluster.BootstrapEntries(first)
		if err != nil {
			return err
		}
		begin.Entries = entries
		begin.State = &raftpb.HardState{
			Term:   new(uint64(1)),
			Vote:   new(uint64(0)),
			Commit: new(uint64(len(entries))),
		}
	}
	meta := wal.Metadata{NodeID: uint64(me), ClusterID: uint64(id)}
	var later wal.Beginning
	if sabotage.On(d.Sabotage.MembersLater) {
		begin, later = later, begin
	}
	log, err := wal.CreateFrom(d.fs(), at.Log, meta, begin, o)
	if err != nil {
		return err
	}
	if sabotage.On(d.Sabotage.MembersLater) {
		err = log.Append(later.State, later.Entries, true)
	}
	return errors.Join(err, log.Close())
}

// continued returns the beginning of a log that continues a database: the later entries of another
// log of the same member, and everything that this member has promised to the others.
func continued(rec *wal.Recovered, at, term uint64, conf *raftpb.ConfState) wal.Beginning {
	return wal.Beginning{
		Mark:    wal.Mark{Index: at, Term: term, ConfState: conf},
		Entries: rec.Entries[min(at-rec.Start.Index, uint64(len(rec.Entries))):],
		State: &raftpb.HardState{
			Term:   new(max(term, rec.HardState.GetTerm())),
			Vote:   new(rec.HardState.GetVote()),
			Commit: new(max(at, rec.HardState.GetCommit())),
		},
	}
}

// OpenLog opens the write-ahead log. It returns an error if the data of the member were exported.
func (d Dir) OpenLog(o wal.Options) (*wal.Log, *wal.Recovered, error) {
	at, err := d.locate()
	if err != nil {
		return nil, nil, err
	}
	log, rec, err := wal.Open(d.fs(), at.Log, o)
	if err != nil {
		return nil, nil, err
	}
	// An export has the log open until it has ended.
	if err := d.checkExported(); err != nil {
		return nil, nil, errors.Join(err, log.Close())
	}
	return log, rec, nil
}

// syncNames makes the names of a directory and of those above it durable. It passes over what it
// may not open and what its file system cannot sync: this member has not made these directories.
func syncNames(fs vfs.FS, dir string) error {
	for parent := filepath.Dir(dir); parent != dir; parent = filepath.Dir(dir) {
		err := vfs.SyncDir(fs, parent)
		if err != nil && !errors.Is(err, os.ErrPermission) && !errno.IsInvalid(err) &&
			!errno.IsReadOnly(err) {
			return err
		}
		dir = parent
	}
	return nil
}

// MakeDir makes a directory and the missing directories above it, and syncs the parent of each: a
// directory whose name is not durable is lost in a crash, with everything in it.
func MakeDir(fs vfs.FS, dir string) error {
	if _, err := fs.Stat(dir); !vfs.IsAbsent(err) {
		return err
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := MakeDir(fs, parent); err != nil {
			return err
		}
	}
	if err := fs.MkdirAll(dir, vfs.DirMode); err != nil {
		return err
	}
	return vfs.SyncDir(fs, parent)
}
