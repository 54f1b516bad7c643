package datadir

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

func choosing(choice string) TakeOver { return TakeOver{Choice: choice, Log: smallLog.Log} }

// logPuts adds committed puts of new keys to the log.
func logPuts(t *testing.T, d Dir, keys ...string) {
	log, rec, err := d.OpenLog(smallLog.Log)
	require.NoError(t, err)
	for i, key := range keys {
		e := command(t, lastIndex(rec)+1+uint64(i), "", wire.KindPut,
			&pb.PutRequest{Key: []byte(key)})
		e.Term, rec.HardState.Commit = rec.HardState.Term, e.Index
		require.NoError(t, log.Append(rec.HardState, []*raftpb.Entry{e}, true))
	}
	require.NoError(t, log.Close())
}

// inFormat1 returns a member in cairn/, with 41 keys, beside its etcd, which has 40.
func inFormat1(t *testing.T, walPath string) (Dir, *vfstest.Memory) {
	d := Dir{Path: "/data", WALPath: walPath}
	fs := withEtcd(t, etcds[1], d.etcdLog())
	d.FS = fs
	s, err := d.Examine(t.Context(), smallLog)
	require.NoError(t, err)
	require.NoError(t, s.takeover.commit())
	s.Close()
	logPuts(t, d, "since")
	return d, fs
}

// durable returns a copy of everything that was written.
func durable(fs *vfstest.Memory) *vfstest.Memory {
	return fs.Crash(0,
		vfstest.Loss{KeepPercent: 100})
}

// keepsFiles checks that the content of each file is still there, under any name.
func keepsFiles(t *testing.T, fs vfs.FS, files map[string]string) {
	found := map[string]bool{}
	for _, data := range contents(t, fs, "/") {
		found[data] = true
	}
	for name, data := range files {
		require.True(t, found[data], "%s is lost", name)
	}
}

// changeOrigin makes the etcd look as if it had changed its file, and applied some entries.
func changeOrigin(t *testing.T, d Dir, entries uint64) {
	o, err := readOrigin(d.FS, d.now().Home)
	require.NoError(t, err)
	o.Change--
	o.Applied -= entries
	require.NoError(t, writeOrigin(d.FS, d.now().Home, o))
}

// replaceMember restores a backup with 30 keys as scripts do.
func replaceMember(t *testing.T, d Dir) {
	_, backup := withBackup(t)
	require.NoError(t, vfs.WriteFile(d.FS, "/backup.db", backup))
	_, err := Dir{FS: d.FS, Path: "/fresh"}.Restore(t.Context(), restoration(newMembers("a")...))
	require.NoError(t, err)
	require.NoError(t, d.FS.RemoveAll("/data/member"))
	require.NoError(t, d.FS.Rename("/fresh/member", "/data/member"))
}

func deleting(paths ...string) func(*testing.T, Dir) {
	return func(t *testing.T, d Dir) {
		for _, path := range paths {
			require.True(t, exists(d.FS, path), path)
			require.NoError(t, d.FS.RemoveAll(path))
		}
	}
}

func etcdRuns(t *testing.T, d Dir) { changeOrigin(t, d, 1) }

// etcdFails leaves an empty database, as an etcd does that ends at its start.
func etcdFails(t *testing.T, d Dir) {
	image, err := snapshot.Plan(t.Context(), mem.New().View(), snapshot.Options{})
	require.NoError(t, err)
	var b strings.Builder
	_, err = image.WriteTo(&b)
	require.NoError(t, err)
	putEtcdFile(t, d, []byte(b.String()))
}

func putEtcdFile(t *testing.T, d Dir, content []byte) {
	require.NoError(t, d.FS.RemoveAll(d.etcdSnap()))
	require.NoError(t, MakeDir(d.FS, d.etcdSnap()))
	require.NoError(t, vfs.WriteFile(d.FS, filepath.Join(d.etcdSnap(), "db"), content))
}

// isSettled checks the layout of the present format.
func isSettled(t *testing.T, d Dir) {
	names, err := d.FS.List(d.Path)
	require.NoError(t, err)
	require.Subset(t, []string{"member", "cairn.old"}, names)
	files := contents(t, d.FS, "/data/member")
	start, err := d.Examine(t.Context(), TakeOver{})
	require.NoError(t, err)
	start.Close()
	format := "2\n"
	if start.Holds.History != nil { // the member was restored
		format = fmt.Sprintln(Format)
	}
	require.Equal(t, format, files["/data/member/format"])
	require.Equal(t, "for a newer cairn: db\n", files["/data/member/current"])
	require.Contains(t, files, "/data/member/snap")
}

func TestEtcdAndItsToolsDoNotLockOut(t *testing.T) {
	for name, change := range map[string]func(*testing.T, Dir){
		"a tool has opened the file": func(t *testing.T, d Dir) { changeOrigin(t, d, 0) },
		"the file is damaged":        func(t *testing.T, d Dir) { putEtcdFile(t, d, []byte("x")) },
		"an etcd has failed":         etcdFails,
		"an etcd has failed in member/": func(t *testing.T, d Dir) {
			_, err := takeOver(t, d, smallLog)
			require.NoError(t, err)
			etcdFails(t, d)
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, _ := inFormat1(t, "")
			change(t, d)
			_, err := d.scanOneVersion()
			require.NoError(t, err)
			_, err = takeOver(t, d, smallLog)
			require.NoError(t, err)
			isSettled(t, d)
			require.Equal(t, 41, running(t, d).KV.Keys())
		})
	}
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	etcdFails(t, d)
	_, err := takeOver(t, d, smallLog)
	require.NoError(t, err, "the first start of an etcd has failed")
	isSettled(t, d)
}

func TestScriptsFindTheDataInMember(t *testing.T) {
	d, fs := exportable(t)
	logPuts(t, d, "since")
	keys := func(d Dir) int {
		_, err := takeOver(t, d, smallLog)
		require.NoError(t, err)
		return running(t, d).KV.Keys()
	}
	require.NoError(t, MakeDir(fs, "/copy"))
	require.NoError(t, fs.Rename("/data/member", "/copy/member"))
	require.Empty(t, everything(t, fs, "/data"))
	require.Equal(t, 41, keys(Dir{FS: fs, Path: "/copy"}))
	require.NoError(t, fs.Rename("/copy/member/etcd.old", "/data/member"))
	require.Equal(t, 40, keys(d), "the data of the etcd are whole")
	replaceMember(t, d)
	require.Equal(t, 30, keys(d))
}

// volumes is a file system in which some directories are mount points.
type volumes struct {
	vfs.FS
	points []string
}

func (v volumes) Place(name string) vfs.Place {
	for _, point := range v.points {
		if _, ok := layout.Below(name, point); ok {
			return vfs.Place{Mount: point}
		}
	}
	return vfs.Place{}
}

// volume is the longest mount point above a name.
func (v volumes) volume(name string) (found string) {
	for _, point := range v.points {
		if strings.HasPrefix(name, point+"/") && len(point) > len(found) {
			found = point
		}
	}
	return found
}

func (v volumes) Rename(from, to string) error {
	if v.Place(from).Pinned() || v.Place(to).Pinned() || v.volume(from) != v.volume(to) {
		return fmt.Errorf("%s cannot become %s", from, to)
	}
	return v.FS.Rename(from, to)
}

func (v volumes) Remove(name string) error {
	if v.Place(name).Pinned() {
		return fmt.Errorf("%s is a mount point", name)
	}
	return v.FS.Remove(name)
}

func (v volumes) RemoveAll(name string) error {
	if v.Place(name).Pinned() {
		return fmt.Errorf("%s is a mount point", name)
	}
	return v.FS.RemoveAll(name)
}

// Earlier releases have left the member beside a volume at member/.
func TestAMemberBesideAVolume(t *testing.T) {
	for _, walPath := range []string{"", "/disk/wal"} {
		d, fs := inFormat1(t, walPath)
		d.FS = volumes{fs, []string{"/data/member"}}
		for range 2 {
			s, err := d.Examine(t.Context(), smallLog)
			require.NoError(t, err)
			require.NoError(t, s.Commit())
			s.Close()
			require.Contains(t, fmt.Sprint(s.Warnings), "stay in /data/cairn")
			require.True(t, isDir(fs, d.proxy()))
			require.Equal(t, 41, running(t, d).KV.Keys())
		}

		anew := d // a new container has only the volume
		anew.FS = volumes{durable(fs), []string{"/data/member"}}
		deleting("/data/cairn", "/data/proxy")(t, anew)
		_, err := takeOver(t, anew, smallLog)
		require.ErrorContains(t, err, "were taken over before")
		if walPath == "" {
			_, err = takeOver(t, anew, choosing(Again))
			require.NoError(t, err)
			require.Equal(t, 40, running(t, anew).KV.Keys())
		}

		require.NoError(t, removeAllBut(fs, "/data/member")) // as the warning says
		names, err := fs.List("/data/cairn")
		require.NoError(t, err)
		for _, n := range names {
			require.NoError(t, fs.Rename("/data/cairn/"+n, "/data/member/"+n))
		}
		_, err = takeOver(t, d, smallLog)
		require.NoError(t, err)
		require.Equal(t, 41, running(t, d).KV.Keys())
	}
}
