package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire/v2store"
	"github.com/cairn-kv/cairn/test/fuzz"
)

// The directories in testdata are those of etcds with 40 keys, a lease and a user. The etcd 3.4
// also has 11 keys of the v2 API in a directory. The etcd 3.7 was killed: its last entries are only
// in the log.
var etcds = []string{"testdata/etcd-3.4", "testdata/etcd-3.7"}

// withEtcd returns a file system with the data directory /data of an etcd.
func withEtcd(t testing.TB, from, logDir string) *vfstest.Memory {
	fs := vfstest.NewMemory()
	for part, to := range map[string]string{"snap": "/data/member/snap", "wal": logDir} {
		require.NoError(t, MakeDir(fs, to))
		files, err := os.ReadDir(filepath.Join(from, part))
		require.NoError(t, err)
		for _, f := range files {
			b, err := os.ReadFile(filepath.Join(from, part, f.Name()))
			require.NoError(t, err)
			require.NoError(t, vfs.WriteFile(fs, filepath.Join(to, f.Name()), b))
		}
		require.NoError(t, vfs.SyncDir(fs, to))
	}
	return fs
}

var smallLog = TakeOver{Log: wal.Options{SegmentSize: 4096}}

func takeOver(t *testing.T, d Dir, o TakeOver) (*Taken, error) {
	s, err := d.Examine(t.Context(), o)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return s.Taken, s.Commit()
}

// running returns the state of the member after it has applied its log.
func running(t *testing.T, d Dir) *machine.View {
	log, rec, err := d.OpenLog(wal.Options{SegmentSize: 4096})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	m, err := d.now().Databases(machine.Config{}, 0).Open(rec.Start.Index)
	require.NoError(t, err)
	require.NoError(t, m.Apply(rec.Entries, &machine.Effects{}))
	require.NoError(t, m.Engine().Close())
	return m.View()
}

func TestTakeOver(t *testing.T) {
	for _, from := range etcds {
		for _, logDir := range []string{"", "/fast/wal", "/data/member/wal"} {
			at := logDir
			if at == "" {
				at = "/data/member/wal"
			}
			fs := withEtcd(t, from, at)
			before := contents(t, fs, "/")
			d := Dir{FS: fs, Path: "/data", WALPath: logDir}
			require.ErrorContains(t, d.refusal(layout.ReadData), "start a cairn on it")
			taken, err := takeOver(t, d, smallLog)
			require.NoError(t, err)
			require.Empty(t, taken.Warnings)

			v := running(t, d)
			require.Equal(t, 40, v.KV.Keys())
			require.EqualValues(t, 43, v.KV.Rev())
			require.Equal(t, 1, v.Leases.Len())
			_, ok := v.Auth.User("ann")
			require.True(t, ok)
			require.Len(t, v.Cluster.Members(), 1)
			require.Equal(t, "default", v.Cluster.Members()[0].Name)
			if from == etcds[0] {
				require.Equal(t, "3.4.0", v.Cluster.Version())
				require.EqualValues(t, 16, v.Tree.Index)
				n, err := v.Tree.Get("/dir/k11")
				require.NoError(t, err)
				require.Equal(t, "v11", n.Value)
				require.Equal(t, 12, v.Tree.Len())
			} else {
				require.Equal(t, "3.7.0", v.Cluster.Version())
				require.Positive(t, taken.Later)
			}

			keepsFiles(t, fs, before)
			isSettled(t, d)
			taken, err = takeOver(t, d, smallLog)
			require.NoError(t, err)
			require.Nil(t, taken, "it happens once")
		}
	}
}

// The log of a backup of etcdctl lacks entries whose effect is in its database.
func TestTakeOverOfABackup(t *testing.T) {
	fs := withEtcd(t, etcds[1], "/data/member/wal")
	d := Dir{FS: fs, Path: "/data"}
	rec, err := wal.Load(fs, d.etcdLog())
	require.NoError(t, err)
	require.NoError(t, fs.RemoveAll(d.etcdLog()))
	last := 0
	rec.HardState.Commit = new(rec.Start.Index + uint64(last))
	log, err := wal.CreateFrom(fs, d.etcdLog(), rec.Metadata,
		wal.Beginning{Mark: rec.Start, State: rec.HardState, Entries: rec.Entries[:last]},
		wal.Options{})
	require.NoError(t, err)
	require.NoError(t, log.Close())

	_, err = takeOver(t, d, smallLog)
	require.ErrorContains(t, err, "start once with --force-new-cluster")
	o := smallLog
	o.NewCluster = true
	taken, err := takeOver(t, d, o)
	require.NoError(t, err)
	require.Zero(t, taken.Later)
	require.Positive(t, running(t, d).KV.Keys())
}

// "etcdutl snapshot restore" leaves the voters of the old cluster in the database.
func TestTakeOverCorrectsTheVoters(t *testing.T) {
	eng := mem.New()
	m, err := machine.Open(machine.Config{}, eng)
	require.NoError(t, err)
	entries, err := cluster.BootstrapEntries([]cluster.Member{{ID: 1}})
	require.NoError(t, err)
	require.NoError(t, m.Apply(entries, &machine.Effects{}))
	b := eng.NewBatch()
	require.NoError(t, machine.SetConfState(b, &raftpb.ConfState{Voters: []uint64{7, 8, 9}}))
	require.NoError(t, eng.Commit(b))

	log := &wal.Recovered{Start: wal.Mark{Index: 1, ConfState: m.View().Cluster.ConfState()}}
	run := takeover{schema: "3.6.0", state: etcdState{log: log, applied: 1}}
	require.NoError(t, run.members(eng))
	conf, err := machine.ConfState(eng)
	require.NoError(t, err)
	require.Equal(t, []uint64{1}, conf.GetVoters())
}

// contents returns the files below a directory.
func contents(t *testing.T, fs vfs.FS, dir string) map[string]string {
	out := map[string]string{}
	for _, name := range everything(t, fs, dir) {
		if !isDir(fs, name) {
			b, err := vfs.ReadFile(fs, name, 1<<30)
			require.NoError(t, err)
			out[name] = string(b)
		}
	}
	return out
}

// Format 1 moved the log first for --take-over=again, and a crash could come then.
func TestInterruptedTakeOverAgain(t *testing.T) {
	d, fs := inFormat1(t, "/disk/wal")
	etcdRuns(t, d)
	require.NoError(t, fs.Rename("/disk/wal/cairn", "/disk/wal/cairn.old"))
	_, err := takeOver(t, d, choosing(Keep))
	require.ErrorContains(t, err, "there is no log")
	taken, err := takeOver(t, d, choosing(Again))
	require.NoError(t, err)
	require.NotNil(t, taken)
	require.Equal(t, 40, running(t, d).KV.Keys())
	require.True(t, isDir(fs, "/data/cairn.old"))
	taken, err = takeOver(t, d, choosing(Again))
	require.NoError(t, err)
	require.Nil(t, taken, "no etcd has run since")
}

// A directory that happens to be called cairn has nothing to do with a member.
func TestAnotherDirectoryNamedCairn(t *testing.T) {
	fs, _ := withBackup(t)
	d := Dir{FS: fs, Path: "/data"}
	_, err := d.Restore(t.Context(), restoration(newMembers("a")...))
	require.NoError(t, err)
	require.NoError(t, MakeDir(fs, "/data/cairn"))
	require.True(t, d.now().HasLog)

	fs = withEtcd(t, etcds[1], "/data/member/wal")
	require.NoError(t, MakeDir(fs, "/data/cairn/member"))
	_, err = takeOver(t, Dir{FS: fs, Path: "/data"}, smallLog)
	require.ErrorContains(t, err, "/data/cairn, but there is another directory of this name")
}

func TestTakeOverRefuses(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(t *testing.T, fs *vfstest.Memory)
		want   string
	}{
		"no log": {func(t *testing.T, fs *vfstest.Memory) {
			require.NoError(t, fs.RemoveAll("/data/member/wal"))
		}, "there is no log"},
		"a big-endian machine": {func(t *testing.T, fs *vfstest.Memory) {
			b, err := os.ReadFile(etcdOnS390x)
			require.NoError(t, err)
			require.NoError(t, vfs.WriteFile(fs, "/data/member/snap/db", b))
		}, "a big-endian machine, such as s390x, wrote it"},
		"no raft snapshot": {func(t *testing.T, fs *vfstest.Memory) {
			require.NoError(t, fs.Remove("/data/member/snap/0000000000000002-0000000000000037.snap"))
		}, "It has the members and the v2 keys"},
		"a damaged raft snapshot": {func(t *testing.T, fs *vfstest.Memory) {
			path := "/data/member/snap/0000000000000002-0000000000000037.snap"
			b, err := vfs.ReadFile(fs, path, 1<<20)
			require.NoError(t, err)
			b[1000] ^= 1
			require.NoError(t, vfs.WriteFile(fs, path, b))
		}, "its checksum is wrong"},
		"an old log": {func(t *testing.T, fs *vfstest.Memory) {
			b, err := os.ReadFile("../storage/wal/testdata/etcd-3.4/0000000000000000-0000000000000000.wal")
			require.NoError(t, err)
			require.NoError(t, vfs.WriteFile(fs,
				"/data/member/wal/0000000000000000-0000000000000000.wal", b))
		}, "entries are lost"},
	} {
		t.Run(name, func(t *testing.T) {
			fs := withEtcd(t, etcds[0], "/data/member/wal")
			tc.change(t, fs)
			before := contents(t, fs, "/")
			_, err := takeOver(t, Dir{FS: fs, Path: "/data"}, smallLog)
			require.ErrorContains(t, err, tc.want)
			require.Equal(t, before, contents(t, fs, "/"))
		})
	}
}

// FuzzSnap reads damaged raft snapshots of an etcd, without a look at their checksums.
func FuzzSnap(f *testing.F) {
	b, err := os.ReadFile("testdata/etcd-3.4/snap/0000000000000002-0000000000000037.snap")
	require.NoError(f, err)
	f.Add(b)
	s, err := parseSnap(b, 0x37)
	require.NoError(f, err)
	b, err = s.Encode()
	require.NoError(f, err)
	f.Add(b)
	f.Add([]byte(`{"Root":{"Path":"/","Children":{"1":{"Children":{"a":null}}}},"CurrentVersion":2}`))
	f.Add([]byte(`{"Root":{"Path":"/"},"CurrentVersion":2,"WatcherHub":{"EventHistory":{"Queue":` +
		`{"Events":[null],"Size":1,"Front":9223372036854775807}}}}`))
	f.Add([]byte(`{"Root":{"Path":"/"},"CurrentVersion":2,"WatcherHub":{"EventHistory":{"Queue":` +
		`{"Events":[{"node":{}}],"Size":1}}}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		defer fuzz.LimitAllocation(t, 256<<20)()
		_, _ = parseSnap(b, 0x37)
		s, err := v2store.Parse(b)
		if err != nil {
			return
		}
		m, err := machine.Open(machine.Config{}, mem.New())
		require.NoError(t, err)
		if m.Adopt(s, nil) != nil {
			return
		}
		again, err := machine.Open(machine.Config{}, m.Engine())
		require.NoError(t, err, "what was adopted can be read")
		require.Equal(t, m.View().Tree.Index, again.View().Tree.Index)
	})
}

// testdata/etcd-3.8 is from an etcd 3.8.0-alpha.0 with 40 keys, a user and the alarm NOSPACE. Its
// log has the marks of snapshots. Their .snap files are deleted: later versions do not write them.
func TestDataOfEtcd38(t *testing.T) {
	d := Dir{FS: withEtcd(t, "testdata/etcd-3.8", "/data/member/wal"), Path: "/data"}
	etcd, err := d.now().OpenEtcd()
	require.NoError(t, err)
	members, err := etcd.NewerMembers()
	require.NoError(t, errors.Join(err, etcd.Close()))
	require.Len(t, members, 1)
	o, done := smallLog, int64(0)
	o.Progress = func(n, _ int64) { done = n }
	taken, err := takeOver(t, d, o)
	require.NoError(t, err)
	require.Equal(t, "3.8.0", taken.Version)
	require.Positive(t, done)

	restored, r := Dir{FS: d.FS, Path: "/restored"}, restoration(newMembers("a")...)
	r.File, r.SkipSum = "/data/member/etcd.old/snap/db", true
	_, err = restored.Restore(t.Context(), r)
	require.NoError(t, err)
	for _, v := range []*machine.View{running(t, d), running(t, restored)} {
		require.Equal(t, 40, v.KV.Keys())
		require.Len(t, v.Alarms, 1)
		_, ok := v.Auth.User("ann")
		require.True(t, ok)
		require.Equal(t, "3.7.0", v.StorageVersion)
		require.Equal(t, "3.7.0", v.Cluster.Version())
	}
}
