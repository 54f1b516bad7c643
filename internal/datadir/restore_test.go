package datadir

import (
	"bytes"
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/fuzz"
)

// etcd34 was saved from an etcd 3.4 with 30 keys.
const etcd34 = "../storage/snapshot/testdata/etcd-3.4.db"

// etcdOnS390x is a snapshot of an etcd 3.7 for a big-endian processor, with three keys.
const etcdOnS390x = "../storage/snapshot/testdata/etcd-3.7-s390x.db"

func newMembers(names ...string) (out []cluster.Member) {
	for _, n := range names {
		urls := []string{"http://" + n + ":2380"}
		out = append(out, cluster.Member{ID: cluster.MemberID(urls, "t", 0), Name: n,
			PeerURLs: urls})
	}
	return out
}

func restoration(members ...cluster.Member) Restoration {
	return Restoration{
		File:    "/backup.db",
		Me:      members[0].ID,
		Cluster: cluster.ClusterID(members),
		Members: members,
		Log:     wal.Options{SegmentSize: 4096},
	}
}

// withBackup returns a file system that has the backup.
func withBackup(t *testing.T) (*vfstest.Memory, []byte) {
	b, err := os.ReadFile(etcd34)
	require.NoError(t, err)
	fs := vfstest.NewMemory()
	require.NoError(t, vfs.WriteFile(fs, "/backup.db", b))
	require.NoError(t, vfs.SyncDir(fs, "/"))
	return fs, b
}

// opened starts the member as a server does, and returns its state and its log.
func opened(t *testing.T, d Dir) (*machine.View, *wal.Recovered) {
	require.True(t, d.now().HasLog)
	log, rec, err := d.OpenLog(wal.Options{SegmentSize: 4096})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	m, err := d.now().Databases(machine.Config{}, 0).Open(rec.Start.Index)
	require.NoError(t, err)
	require.NoError(t, m.Engine().Close())
	return m.View(), rec
}

func TestEachMemberRestoresTheSame(t *testing.T) {
	members := newMembers("a", "b", "c")
	var hashes []uint32
	for i, me := range members {
		fs, _ := withBackup(t)
		d := Dir{FS: fs, Path: "/x/y/data"}
		if i == 1 {
			d.WALPath = "/fast/wal"
		}
		r := restoration(members...)
		r.Me = me.ID
		done, err := d.Restore(context.Background(), r)
		require.NoError(t, err)
		require.Equal(t, &Restored{Keys: 30, Revision: 33, Leases: 1, History: done.History}, done)
		v, rec := opened(t, d)
		require.Equal(t, wal.Metadata{NodeID: uint64(me.ID), ClusterID: uint64(r.Cluster)},
			rec.Metadata)
		require.EqualValues(t, 3, rec.Start.Index)
		require.EqualValues(t, 3, v.Applied)
		require.ElementsMatch(t, members, v.Cluster.Members())
		require.Equal(t, v.Cluster.ConfState().GetVoters(), rec.Start.ConfState.GetVoters())
		if d.WALPath != "" {
			require.ErrorContains(t, Dir{FS: fs, Path: d.Path}.refusal(layout.Start),
				"give the --wal-dir")
		}
		names, err := fs.List("/x/y/data/member")
		require.NoError(t, err)
		require.NotContains(t, names, restoreLock)
		require.NotContains(t, names, layout.PlaceFile)

		var out bytes.Buffer
		require.NoError(t, Verify(&out, d), out.String())
		m, err := d.now().Databases(machine.Config{}, 0).Open(3)
		require.NoError(t, err)
		records := m.Engine().View()
		h, err := m.View().HashKV(records, 0)
		require.NoError(t, err)
		hashes = append(hashes, h.Hash)
		records.Release()
		require.NoError(t, m.Engine().Close())
	}
	require.Equal(t, []uint32{hashes[0], hashes[0], hashes[0]}, hashes)
}

func TestLogAboveTheData(t *testing.T) {
	fs, _ := withBackup(t)
	for _, place := range []string{"/x", "/x/data", "/x/data/member"} {
		_, err := Dir{FS: fs, Path: "/x/data", WALPath: place}.Restore(t.Context(),
			restoration(newMembers("a")...))
		require.ErrorContains(t, err, "would contain the data")
	}
	require.Equal(t, []string{"/backup.db"}, everything(t, fs, "/"))
}

func TestRestoreRaisesTheRevision(t *testing.T) {
	fs, _ := withBackup(t)
	d := Dir{FS: fs, Path: "/data"}
	r := restoration(newMembers("a")...)
	r.Raise.By = 1000
	done, err := d.Restore(context.Background(), r)
	require.NoError(t, err)
	require.Equal(t, &Restored{Keys: 30, Revision: 1033, Leases: 1, History: done.History}, done)
	v, _ := opened(t, d)
	require.EqualValues(t, 1033, v.KV.CompactRev())

	r.Raise.By = 1 << 63
	_, err = Dir{FS: fs, Path: "/other"}.Restore(context.Background(), r)
	require.ErrorContains(t, err, "cannot be raised")
}

// If the copy led, it would not raise the revision that the others wait for.
func TestATestCopyFormsNoClusterWithARealRestore(t *testing.T) {
	fs, _ := withBackup(t)
	checksum := func(path string, raise bool) any {
		r := restoration(newMembers("a", "b")...)
		r.Raise.AtStart = raise
		done, err := Dir{FS: fs, Path: path}.Restore(t.Context(), r)
		require.NoError(t, err)
		return done.History.Log.Data
	}
	raised := checksum("/real", true)
	require.Equal(t, raised, checksum("/again", true))
	require.NotEqual(t, raised, checksum("/copy", false))
}

// altered returns the backup with other values of some keys in it.
func altered(t *testing.T, s engine.Space, pairs map[string][]byte) []byte {
	f, err := snapshot.OpenFile(vfs.OS(), etcd34)
	require.NoError(t, err)
	defer f.Close()
	image, err := snapshot.Plan(t.Context(), f.Engine().View(),
		snapshot.Options{Replace: map[engine.Space]map[string][]byte{s: pairs}})
	require.NoError(t, err)
	var b bytes.Buffer
	_, err = image.WriteTo(&b)
	require.NoError(t, err)
	return b.Bytes()
}

func TestRestoreTellsOfTheOldCluster(t *testing.T) {
	members := newMembers("a")
	for space, key := range map[engine.Space]string{
		engine.Alarm:   "\x08\x07\x10\x01", // member 7 has raised NOSPACE
		engine.Members: members[0].ID.String(),
	} {
		fs := vfstest.NewMemory()
		b := altered(t, space, map[string][]byte{key: []byte("{}")})
		require.NoError(t, vfs.WriteFile(fs, "/backup.db", b))
		r := restoration(members...)
		r.SkipSum = true
		done, err := Dir{FS: fs, Path: "/data"}.Restore(t.Context(), r)
		require.NoError(t, err)
		require.Equal(t, space == engine.Members, done.SameIDs)
		if space == engine.Alarm {
			require.Equal(t, []machine.Alarm{{Member: 7, Type: pb.AlarmType_NOSPACE}}, done.Alarms)
		}
	}
}

// A refused restore leaves the file system as it was.
func TestRestoreRefuses(t *testing.T) {
	_, good := withBackup(t)
	flipped := bytes.Clone(good)
	flipped[3*4096+2000] ^= 1
	page := bytes.Clone(good)
	page[4*4096+8] = 0x77
	long := append(bytes.Clone(good[:len(good)-32]), make([]byte, 4096)...)
	bigEndian, err := os.ReadFile(etcdOnS390x)
	require.NoError(t, err)
	for name, tc := range map[string]struct {
		data   []byte
		change func(*vfstest.Memory, *Dir, *Restoration)
		want   string
	}{
		"no file": {good, func(_ *vfstest.Memory, _ *Dir, r *Restoration) {
			r.File = "/none"
		}, "/none"},
		"a directory": {good, func(_ *vfstest.Memory, _ *Dir, r *Restoration) {
			r.File = "/"
		}, "/ is a directory"},
		"flipped bit": {flipped, nil, "/backup.db: expected sha256 ["},
		"no checksum": {good[:len(good)-32], nil, "snapshot missing hash but --skip-hash-check=false"},
		"cut in half": {good[:3*4096], nil, "it has 12288 bytes, less than the 6 pages"},
		"gzip":        {append([]byte("\x1f\x8b\x08"), good...), nil, "/backup.db: not a database file but a gzip file: unpack it first"},
		"text":        {bytes.Repeat([]byte("text"), 1000), nil, "not a database file"},
		"big-endian":  {bigEndian, nil, "a big-endian machine, such as s390x, wrote it"},
		"empty":       {nil, nil, "it has 0 bytes"},
		"damaged page": {page, func(_ *vfstest.Memory, _ *Dir, r *Restoration) {
			r.SkipSum = true
		}, "/backup.db: database file is damaged: page 4"},
		"damaged old record": {altered(t, engine.Key, map[string][]byte{
			string(wire.AppendRevKey(nil, wire.Rev{Main: 2}, false)): []byte("junk")}),
			func(_ *vfstest.Memory, _ *Dir, r *Restoration) { r.SkipSum = true },
			"/backup.db: database file is damaged: mvcc: record"},
		"a gap": {altered(t, engine.Key, map[string][]byte{
			string(wire.AppendRevKey(nil, wire.Rev{Main: 900}, true)): []byte("\n\x01k")}),
			func(_ *vfstest.Memory, _ *Dir, r *Restoration) { r.SkipSum = true },
			"to rev:899 are missing"},
		"newer": {altered(t, engine.Meta, map[string][]byte{"storageVersion": []byte("3.9.0")}),
			func(_ *vfstest.Memory, _ *Dir, r *Restoration) { r.SkipSum = true },
			"/backup.db: it was written by etcd 3.9.0, and this cairn reads files up to 3.8.0"},
		"other data": {good, func(fs *vfstest.Memory, d *Dir, _ *Restoration) {
			require.NoError(t, fs.MkdirAll("/data/member", vfs.DirMode))
			require.NoError(t, vfs.WriteFile(fs, "/data/member/x", nil))
		}, `data-dir "/data" not empty or could not be read`},
		"a file in the way": {good, func(_ *vfstest.Memory, d *Dir, _ *Restoration) {
			d.Path = "/backup.db"
		},
			`data-dir "/backup.db" not empty or could not be read`},
		"another log": {good, func(fs *vfstest.Memory, d *Dir, _ *Restoration) {
			d.WALPath = "/wal"
			require.NoError(t, fs.MkdirAll("/wal", vfs.DirMode))
			require.NoError(t, vfs.WriteFile(fs, "/wal/x", nil))
		}, `wal-dir "/wal" exists`},
		"another restore": {good, func(fs *vfstest.Memory, d *Dir, _ *Restoration) {
			require.NoError(t, fs.MkdirAll("/data/member.tmp", vfs.DirMode))
			_, err := fs.Lock("/data/member.tmp/restore.lock")
			require.NoError(t, err)
		}, "another restore into /data is running"},
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfstest.NewMemory()
			require.NoError(t, vfs.WriteFile(fs, "/backup.db", tc.data))
			d, r := Dir{FS: fs, Path: "/data"}, restoration(newMembers("a")...)
			if tc.change != nil {
				tc.change(fs, &d, &r)
			}
			before := everything(t, fs, "/")
			_, err := d.Restore(context.Background(), r)
			require.ErrorContains(t, err, tc.want)
			require.Equal(t, before, everything(t, fs, "/"))
		})
	}
	t.Run("changed but wanted", func(t *testing.T) {
		fs := vfstest.NewMemory()
		require.NoError(t, vfs.WriteFile(fs, "/backup.db", long))
		r := restoration(newMembers("a")...)
		r.SkipSum = true
		_, err := Dir{FS: fs, Path: "/data"}.Restore(context.Background(), r)
		require.NoError(t, err, "etcd's own files have pages that are not in use")
	})
	t.Run("canceled", func(t *testing.T) {
		fs, _ := withBackup(t)
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_, err := Dir{FS: fs, Path: "/data"}.Restore(ctx, restoration(newMembers("a")...))
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, []string{"/backup.db"}, everything(t, fs, "/"))
	})
}

// everything lists the paths of all files and directories.
func everything(t *testing.T, fs vfs.FS, dir string) (out []string) {
	names, err := fs.List(dir)
	require.NoError(t, err)
	for _, n := range names {
		path := filepath.Join(dir, n)
		out = append(out, path)
		if isDir(fs, path) {
			out = append(out, everything(t, fs, path)...)
		}
	}
	return out
}

// FuzzRestore restores a snapshot with some bytes changed, without a look at its checksum. The
// result is an error and nothing else, or a member that starts. The input is a list of changes, six
// bytes each: where, and what.
func FuzzRestore(f *testing.F) {
	good, err := os.ReadFile(etcd34)
	require.NoError(f, err)
	f.Add([]byte{}, uint64(0))
	for at := uint32(2 * 4096); int(at) < len(good); at += 509 {
		f.Add(append(binary.LittleEndian.AppendUint32(nil, at), 1, 0), uint64(at))
	}
	f.Fuzz(func(t *testing.T, changes []byte, raise uint64) {
		defer fuzz.LimitAllocation(t, 256<<20)()
		data := bytes.Clone(good)
		for ; len(changes) >= 6; changes = changes[6:] {
			at := int(binary.LittleEndian.Uint32(changes)) % (len(data) - 1)
			data[at] ^= changes[4]
			data[at+1] ^= changes[5]
		}
		fs := vfstest.NewMemory()
		require.NoError(t, vfs.WriteFile(fs, "/backup.db", data))
		d := Dir{FS: fs, Path: "/data"}
		r := restoration(newMembers("a", "b")...)
		r.SkipSum, r.Raise.By = true, raise
		done, err := d.Restore(t.Context(), r)
		if err != nil {
			require.Equal(t, []string{"/backup.db"}, everything(t, fs, "/"))
			return
		}
		v, _ := opened(t, d)
		require.Equal(t, done.Keys, v.KV.Keys())
		require.Equal(t, done.Revision, v.KV.Rev())
	})
}

func TestCensusCountsLiveKeys(t *testing.T) {
	var c census
	for i, change := range []string{"-gone", "+a", "+a", "+b", "-b", "+c", "-c", "+c"} {
		rev, tomb, kv := int64(i+2), change[0] == '-', wire.Tombstone(change[1:])
		if !tomb {
			kv = wire.MakeKV(wire.Fields{Key: change[1:], CreateRevision: 2, ModRevision: rev,
				Version: 1})
		}
		require.True(t, c.add(wire.AppendRevKey(nil, wire.Rev{Main: rev}, tomb), kv.Bytes()))
	}
	require.Equal(t, 2, c.keys.Live())
}
