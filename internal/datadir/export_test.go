package datadir

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// What an etcd gets can be taken over again, and is the same then.
func TestExportAndBack(t *testing.T) {
	for _, from := range etcds {
		for _, version := range EtcdVersions {
			fs := withEtcd(t, from, "/data/member/wal")
			d := Dir{FS: fs, Path: "/data"}
			_, err := takeOver(t, d, smallLog)
			require.NoError(t, err)
			want := running(t, d)

			done, err := d.Export(t.Context(), Export{To: "/back", Version: version,
				WithoutV2: true, Log: smallLog.Log})
			require.NoError(t, err)
			require.Equal(t, version, done.Version)
			require.LessOrEqual(t, done.Revision, want.KV.Rev(), "the last one may be uncommitted")
			v2 := version == "3.5" && from == etcds[0]
			require.Equal(t, from == etcds[0] && !v2, len(done.Notes) > 0, done.Notes)
			require.ErrorContains(t, d.checkExported(), "were exported to /back")

			back := Dir{FS: fs, Path: "/back"}
			etcd, err := back.now().OpenEtcd()
			require.NoError(t, err)
			schema, err := machine.StorageVersion(etcd.db.Engine())
			require.NoError(t, err)
			require.Equal(t, version+".0", schema)
			log, err := wal.Load(fs, back.etcdLog())
			require.NoError(t, err)
			store, err := etcd.store(log.Start.Index)
			require.NoError(t, err)
			require.Equal(t, v2, store.Root.Find("1", "dir") != nil)
			require.NoError(t, etcd.Close())
			_, err = takeOver(t, back, smallLog)
			require.NoError(t, err)
			got := running(t, back)
			require.Equal(t, version+".0", got.Cluster.Version())
			require.Equal(t, want.Cluster.Members(), got.Cluster.Members())
			require.Equal(t, want.KV.Rev(), got.KV.Rev())
			require.Equal(t, want.Leases.Len(), got.Leases.Len())
			require.Equal(t, want.Auth.Revision, got.Auth.Revision)
			if v2 {
				require.Equal(t, want.Tree.Index, got.Tree.Index)
				a, err := want.Tree.Get("/dir/k11")
				require.NoError(t, err)
				b, err := got.Tree.Get("/dir/k11")
				require.NoError(t, err)
				require.Equal(t, a, b)
			}
		}
	}
}

func TestExportRefuses(t *testing.T) {
	fs := withEtcd(t, etcds[0], "/data/member/wal")
	d := Dir{FS: fs, Path: "/data"}
	refuse := func(want string, o Export) {
		t.Helper()
		_, err := d.Export(t.Context(), o)
		require.ErrorContains(t, err, want)
		require.False(t, isDir(fs, "/back"))
	}
	refuse("has the data of an etcd", Export{To: "/back", Version: "3.5"})
	_, err := takeOver(t, d, smallLog)
	require.NoError(t, err)
	refuse("an etcd 3.7 cannot have the 12 keys of the v2 API", Export{To: "/back", Version: "3.7"})
	refuse("the same for all members: 3.5, 3.6, 3.7", Export{To: "/back", Version: "3.3"})
	refuse("the same for all members: 3.5, 3.6, 3.7", Export{To: "/back"})
	d.WALPath = "/wal"
	refuse("If the member has a --wal-dir, name it", Export{To: "/back", Version: "3.5"})
	d.WALPath = ""
	refuse("not empty", Export{To: "/data", Version: "3.5"})
	log, _, err := d.OpenLog(wal.Options{SegmentSize: 4096})
	require.NoError(t, err)
	refuse("in use by another process", Export{To: "/back", Version: "3.5"})
	require.NoError(t, log.Close())
	d.Path = "/none"
	refuse("there is no member's log", Export{To: "/back"})
}

// exportable returns a member that has taken over the data of an etcd.
func exportable(t *testing.T) (Dir, *vfstest.Memory) {
	fs := withEtcd(t, etcds[1], "/data/member/wal")
	d := Dir{FS: fs, Path: "/data"}
	_, err := takeOver(t, d, smallLog)
	require.NoError(t, err)
	return d, fs
}

// An export that ends while the member starts, or while another export begins, must not make a
// second process of the same member.
func TestExportAtTheSameTime(t *testing.T) {
	to := func(dir string) Export { return Export{To: dir, Version: "3.7", Log: smallLog.Log} }
	for _, other := range []func(Dir) error{
		func(d Dir) error {
			_, _, err := d.OpenLog(smallLog.Log)
			return err
		},
		func(d Dir) error {
			_, err := d.Export(t.Context(), to("/second"))
			return err
		},
	} {
		d, fs := exportable(t)
		faults := vfstest.NewFaults(fs, 1)
		faults.Add(vfstest.Rule{Op: vfstest.OpLock, Times: 1, Delay: 1})
		faults.Sleep(func(time.Duration) {
			_, err := d.Export(t.Context(), to("/first"))
			require.NoError(t, err)
		})
		require.ErrorContains(t, other(Dir{FS: faults, Path: d.Path}), "were exported to /first")
		require.False(t, isDir(fs, "/second"))
	}
}

// The mark is read from other directories, too.
func TestExportToARelativePath(t *testing.T) {
	d, _ := exportable(t)
	_, err := d.Export(t.Context(), Export{To: "back", Version: "3.7", Log: smallLog.Log})
	require.NoError(t, err)
	path, err := filepath.Abs("back")
	require.NoError(t, err)
	require.ErrorContains(t, d.checkExported(), "were exported to "+path)
}

// Members a and b have the same log. The last entry is a put that a quota refuses. Member a knows
// that it is committed, and b does not: an etcd with the data of b would apply it.
func TestExportBeforeARefusedWrite(t *testing.T) {
	members := newMembers("a", "b")
	for i, commit := range []uint64{4, 3} {
		fs, _ := withBackup(t)
		d := Dir{FS: fs, Path: "/data"}
		r := restoration(members...)
		r.Me = members[i].ID
		_, err := d.Restore(t.Context(), r)
		require.NoError(t, err)
		rule := limits.Rule{Target: limits.Target{Kind: limits.Prefix, Name: []byte("q/")},
			MaxBytes: 1}
		q := wire.V2Request{Method: wire.V2Put, Path: machine.LimitsRecord,
			Val: string(rule.Append(nil))}
		put, err := wire.MessageCommand(2, wire.KindPut,
			&pb.PutRequest{Key: []byte("q/1"), Value: []byte("large")})
		require.NoError(t, err)
		var entries []*raftpb.Entry
		for j, c := range []*wire.Command{{ID: 1, Kind: wire.KindV2, Body: q.Append(nil)}, put} {
			c.User, c.AuthRevision = auth.Member.User, auth.Member.Revision
			entries = append(entries, &raftpb.Entry{Index: new(uint64(3 + j)), Term: new(uint64(1)),
				Data: wire.AppendCommand(nil, c)})
		}
		log, _, err := d.OpenLog(smallLog.Log)
		require.NoError(t, err)
		require.NoError(t, log.Append(&raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)),
			Commit: &commit}, entries, true))
		require.NoError(t, log.Close())

		done, err := d.Export(t.Context(), Export{To: "/back", Version: "3.7", Log: smallLog.Log})
		if members[i].Name == "a" {
			require.NoError(t, err)
			require.EqualValues(t, 33, done.Revision)
		} else {
			require.ErrorIs(t, err, errNotStopped)
			require.ErrorContains(t, err, "an etcd knows no quota")
		}
	}
}

// The etcd must not find the old log where the member had its own.
func TestExportOfALogElsewhere(t *testing.T) {
	fs := withEtcd(t, etcds[1], "/fast/wal")
	d := Dir{FS: fs, Path: "/data", WALPath: "/fast/wal"}
	_, err := takeOver(t, d, smallLog)
	require.NoError(t, err)
	want := running(t, d)
	o := Export{To: "/back", Version: "3.7", Log: smallLog.Log}
	_, err = d.Export(t.Context(), o)
	require.ErrorContains(t, err, "--etcd-wal-dir")
	o.WALDir = "/fast/wal"
	_, err = d.Export(t.Context(), o)
	require.ErrorContains(t, err, "exists")
	o.WALDir = "/fast/etcd"
	_, err = d.Export(t.Context(), o)
	require.NoError(t, err)
	back := Dir{FS: fs, Path: "/back", WALPath: "/fast/etcd"}
	_, err = takeOver(t, back, smallLog)
	require.NoError(t, err)
	require.Equal(t, want.KV.Rev(), running(t, back).KV.Rev())
}
