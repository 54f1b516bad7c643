package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// exportedFile says where the data of a member went. The member does not start while it is there.
const exportedFile = "exported"

// EtcdVersions are the minor versions of etcd that Export writes for.
var EtcdVersions = []string{"3.5", "3.6", "3.7"}

// Export says what to export.
type Export struct {
	// To is the data directory of the etcd. It must be empty or missing.
	To string
	// WALDir is the directory of the etcd's log. It must be empty or missing. It is needed if the
	// log of the member is not in its data directory.
	WALDir string
	// Version is that of the etcd, one of EtcdVersions. All members must have the same.
	Version string
	// WithoutV2 leaves the keys of the v2 API behind. etcd 3.6 and later cannot have them.
	WithoutV2 bool
	// Log has the options of the new log.
	Log wal.Options
}

// Exported describes what an etcd begins with.
type Exported struct {
	Version  string
	Keys     int
	Revision int64
	// Size is that of the etcd's database in bytes. etcd does not compress, so it can be far above
	// the member's quota. QuotaBytes is a --quota-backend-bytes that leaves the etcd room to grow.
	Size       int64
	QuotaBytes int64
	// Notes say what has no counterpart in the etcd.
	Notes []string
}

// Export writes the data of a stopped member as the data directory of an etcd, which is then the
// same member of the same cluster. This member does not start again after it, because two processes
// must never be one member. An error before that leaves nothing, and after a crash the same export
// can run again.
func (d Dir) Export(ctx context.Context, o Export) (*Exported, error) {
	s, err := d.scanOneVersion()
	if err := cmp.Or(s.DataLink.Err(), err); err != nil {
		return nil, err
	}
	return s.export(ctx, o)
}

func (d Scanned) export(ctx context.Context, o Export) (*Exported, error) {
	if !d.HasLog {
		return nil, fmt.Errorf("cairn: there is no member's log in %s. If the member has a --wal-dir, "+
			"name it here, too", d.Log)
	}
	version := strings.TrimPrefix(o.Version, "v")
	if !slices.Contains(EtcdVersions, version) {
		return nil, fmt.Errorf("cairn: name the version of the etcd with --for, the same for all "+
			"members: %s", strings.Join(EtcdVersions, ", "))
	}
	if d.WALPath != "" && o.WALDir == "" {
		// The etcd would start with the flags of the member, and read the old log.
		return nil, fmt.Errorf("cairn: the member has its log in %s. Name a new directory for the log "+
			"of the etcd with --etcd-wal-dir, and start the etcd with it", d.WALPath)
	}
	path, err := filepath.Abs(o.To) // the mark must be right for readers in any directory
	if err != nil {
		return nil, err
	}
	lock, err := d.lockLog()
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	rec, err := d.loadLog()
	if err != nil {
		return nil, err
	}
	to, err := Dir{FS: d.FS, Path: path, WALPath: o.WALDir}.Scan()
	if err != nil {
		return nil, err
	}
	// From now on no other export of the member can end.
	if err := d.checkExported(); err != nil && !d.exportBroke(to) {
		return nil, err
	}
	if _, err := layout.Plan(to.State, layout.ExportInto); err != nil {
		return nil, err
	}
	all := d.Databases(machine.Config{}, 0)
	m, err := all.examine(rec)
	if err != nil {
		return nil, err
	}
	defer m.Engine().Close()
	entries, err := entriesForExport(m, rec)
	if err != nil {
		return nil, err
	}
	to, target, err := to.lockAndPlan(d.fs(), layout.ExportInto)
	if err != nil {
		return nil, err
	}
	defer target.release()
	x := &export{Export: o, from: d, to: to, fs: d.fs(), version: version, log: rec,
		result: &Exported{Version: version}}
	done := false
	if err = x.begin(); err == nil {
		scratch := filepath.Join(to.Staging.Path, "replayed")
		err = all.withReplayed(m, entries, scratch, func(m *machine.Machine) error {
			x.machine, x.view = m, m.View()
			if err := x.check(); err != nil {
				return err
			}
			return x.write(ctx)
		})
	}
	if err == nil {
		done, err = to.finish()
	}
	if err != nil && !done {
		err = errors.Join(err, x.begin())
		target.abandon()
	}
	if err != nil {
		return nil, err
	}
	return x.result, nil
}

// entriesForExport returns the entries that are committed. Nobody else votes in a cluster of one
// member, so all of them are.
func entriesForExport(m *machine.Machine, rec *wal.Recovered) ([]*raftpb.Entry, error) {
	entries := rec.Entries
	if members, err := membersAt(m.View().Cluster, entries); err != nil {
		return nil, err
	} else if len(members) > 1 {
		entries = entries[:rec.HardState.GetCommit()-rec.Start.Index]
	}
	for _, e := range entries {
		if e.GetIndex() > m.Applied() && machine.DependsOnConfig(e) {
			return nil, errNotStopped
		}
	}
	return entries, nil
}

// errNotStopped says that the log has entries which this member must finish itself.
var errNotStopped = errors.New("cairn: the member was killed, and its last changes are only in the " +
	"log. Start all members once more, stop them with SIGTERM, and try again")

// exported is the file that says where the data of the member went.
func (d Scanned) exported() string { return filepath.Join(d.Home, exportedFile) }

// checkExported returns an error if the data of the member were exported, because an etcd may be
// running as this member.
func (d Dir) checkExported() error {
	path, err := d.memberFile(exportedFile)
	if err != nil {
		return err
	}
	b, err := vfs.ReadFile(d.fs(), path, layout.MaxPath)
	switch {
	case vfs.IsNotExist(err):
		return nil
	case err != nil:
		return err
	case !strings.HasSuffix(string(b), "\n"):
		return nil // a crash came before the mark was complete, and so before the last step
	}
	return fmt.Errorf("cairn: the data in %s were exported to %s, and an etcd may run "+
		"as this member there. If it has never started, delete %s and try again", d.Path,
		strings.TrimSpace(string(b)), path)
}

// exportBroke reports whether an export to the directory was interrupted before an etcd could
// start there. It can be run again.
func (d Scanned) exportBroke(to Scanned) bool {
	b, err := vfs.ReadFile(d.fs(), d.exported(), layout.MaxPath)
	return err == nil && strings.TrimSpace(string(b)) == to.Path &&
		to.Staging.Exists && !to.HasMember
}

// export is one run of Export.
type export struct {
	Export
	from    Scanned
	to      Scanned
	fs      vfs.FS
	version string
	machine *machine.Machine
	log     *wal.Recovered
	view    *machine.View
	result  *Exported
}

// later returns the entries that are not committed, as far as this member knows.
func (x *export) later() []*raftpb.Entry {
	return x.log.Entries[x.view.Applied-x.log.Start.Index:]
}

// check returns an error if an etcd of the version could not go on with the data.
func (x *export) check() error {
	for _, e := range x.later() {
		if err := x.view.CheckForEtcd(e, x.version); err != nil {
			return fmt.Errorf("%w (%w)", errNotStopped, err)
		}
	}
	v := x.view
	if n := v.Tree.Len(); n > 0 && x.version != "3.5" {
		if !x.WithoutV2 {
			return fmt.Errorf("cairn: an etcd %s cannot have the %d keys of the v2 API. Copy them to v3 "+
				"keys with \"cairn migrate-v2\" while the cluster runs, or leave them behind with --without-v2",
				x.version, n)
		}
		x.note("%d keys of the v2 API are left behind.", n)
	}
	if n := v.Limits.Len(); n > 0 {
		x.note("%d limits have no counterpart in etcd.", n)
	}
	if v.NoSpace() {
		x.note("The alarm NOSPACE is active, and etcd does not end it: run \"etcdctl alarm disarm\".")
	}
	if v.Mirror != "" {
		x.note("The keys below %q, which mirror the v2 API, are now independent.", v.Mirror)
	}
	return nil
}

func (x *export) note(format string, args ...any) {
	x.result.Notes = append(x.result.Notes, fmt.Sprintf(format, args...))
}

// begin deletes everything that an interrupted or failed export has left. The mark goes first: then
// the member can start in any case.
func (x *export) begin() error {
	if err := x.fs.Remove(x.from.exported()); err == nil {
		if err := vfs.SyncDir(x.fs, x.from.Home); err != nil {
			return err
		}
	} else if !vfs.IsNotExist(err) {
		return err
	}
	return x.to.dropUnfinished()
}

// write makes everything but the final name. The mark is the last thing: after a crash at most one
// member may run.
func (x *export) write(ctx context.Context) error {
	snap := filepath.Join(x.to.Staging.Path, "snap")
	if err := MakeDir(x.fs, snap); err != nil {
		return err
	}
	forEtcd := snapshot.Options{Replace: x.view.ForEtcd(x.version)}
	db := filepath.Join(snap, "db")
	if err := writeImage(ctx, x.fs, db, x.machine, forEtcd); err != nil {
		return err
	}
	written, err := x.fs.Stat(db)
	if err != nil {
		return err
	}
	x.result.Size, x.result.QuotaBytes = written.Size(), snapshot.EtcdQuota(written.Size())
	name := fmt.Sprintf("%016x-%016x%s", x.view.Term, x.view.Applied, snapSuffix)
	b, err := x.snap()
	if err != nil {
		return err
	}
	if err := vfs.WriteFile(x.fs, filepath.Join(snap, name), b); err != nil {
		return err
	}
	if err := vfs.SyncDir(x.fs, snap); err != nil {
		return err
	}
	if err := x.writeLog(); err != nil {
		return err
	}
	x.result.Keys = x.view.KV.Keys()
	x.result.Revision = x.view.KV.Rev()
	if err := vfs.WriteFile(x.fs, x.from.exported(), []byte(x.to.Path+"\n")); err != nil {
		return err
	}
	return vfs.SyncDir(x.fs, x.from.Home)
}

// writeImage writes the state as a database file.
func writeImage(
	ctx context.Context, fs vfs.FS, path string, m *machine.Machine, o snapshot.Options,
) error {
	records := m.Engine().View()
	defer records.Release()
	image, err := snapshot.Plan(ctx, records, o)
	if err != nil {
		return err
	}
	f, err := fs.Create(path, vfs.Unspecified)
	if err != nil {
		return err
	}
	_, err = image.WriteTo(f)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// snap returns the raft snapshot that an etcd up to 3.6 needs at its start. parseSnap reads it.
func (x *export) snap() ([]byte, error) {
	v := x.view
	store, err := v.Store(x.version + ".0").Encode()
	if err != nil {
		return nil, err
	}
	data, err := proto.Marshal(&raftpb.Snapshot{
		Data: store,
		Metadata: &raftpb.SnapshotMetadata{
			Index:     &v.Applied,
			Term:      &v.Term,
			ConfState: v.Cluster.ConfState(),
		},
	})
	if err != nil {
		return nil, err
	}
	sum := crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))
	b := protowire.AppendTag(nil, 1, protowire.VarintType)
	b = protowire.AppendVarint(b, uint64(sum))
	b = protowire.AppendTag(b, 2, protowire.BytesType)
	return protowire.AppendBytes(b, data), nil
}

// writeLog makes a log with everything that this member has promised to the others.
func (x *export) writeLog() error {
	v := x.view
	begin := continued(x.log, v.Applied, v.Term, v.Cluster.ConfState())
	dir, err := x.to.placeLog(begin.Entries)
	if err != nil {
		return err
	}
	log, err := wal.CreateFrom(x.fs, dir, x.log.Metadata, begin, x.Log)
	if err != nil {
		return err
	}
	// An etcd warns of files in this directory that it does not know.
	return errors.Join(log.Close(), wal.RemoveLock(x.fs, dir))
}
