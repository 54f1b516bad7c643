package datadir

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

const firstSegment = "/data/member/wal/0000000000000000-0000000000000000.wal"

// treeHash has the name of everything, and the hash of each file.
func treeHash(t *testing.T, fs vfs.FS) (out []string) {
	files := contents(t, fs, "/")
	for _, name := range everything(t, fs, "/") {
		out = append(out, fmt.Sprintf("%s %x", name, sha256.Sum256([]byte(files[name]))))
	}
	return out
}

// usedMember has 33 keys in its database (entries up to 4), and three more in its log.
func usedMember(t *testing.T) (Dir, *vfstest.Memory) {
	fs, _ := withBackup(t)
	d := Dir{FS: fs, Path: "/data"}
	_, err := d.Restore(t.Context(), restoration(newMembers("a")...))
	require.NoError(t, err)
	require.NoError(t, vfs.Copy(fs, firstSegment, "/old.wal"))
	logPuts(t, d, "key-2", "key-3", "key-4")
	log, err := d.now().loadLog()
	require.NoError(t, err)
	m, err := d.now().Databases(machine.Config{}, 0).Open(1)
	require.NoError(t, err)
	require.NoError(t, m.Replay(log.Entries))
	require.NoError(t, m.Engine().Flush())
	require.NoError(t, m.Engine().Close())
	logPuts(t, d, "key-5", "key-6", "key-7")
	return d, fs
}

// editing changes the files whose path has a part. It deletes those for which f returns nil.
func editing(part string, f func([]byte) []byte) func(*testing.T, Dir) {
	return func(t *testing.T, d Dir) {
		for name, data := range contents(t, d.FS, "/data") {
			if !strings.Contains(name, part) {
				continue
			}
			require.NoError(t, d.FS.Remove(name))
			if b := f([]byte(data)); b != nil {
				require.NoError(t, vfs.WriteFile(d.FS, name, b))
			}
		}
	}
}

func losing(part string) func(*testing.T, Dir) {
	return editing(part, func([]byte) []byte { return nil })
}

func writing(name, content string) func(*testing.T, Dir) {
	return func(t *testing.T, d Dir) {
		require.NoError(t, vfs.WriteFile(d.FS, "/data/member/"+name, []byte(content)))
	}
}

func spoiling(key string) func(*testing.T, Dir) {
	return editing(".wal", func(b []byte) []byte {
		return bytes.Replace(b, []byte(key), []byte("xxxxx"), 1)
	})
}

func oldLog(t *testing.T, d Dir) { require.NoError(t, d.FS.Rename("/old.wal", firstSegment)) }

var refusers = map[string]func(*testing.T, Dir) error{
	"start": func(t *testing.T, d Dir) error {
		_, err := takeOver(t, d, smallLog)
		return err
	},
	"export": func(t *testing.T, d Dir) error {
		_, err := d.Export(t.Context(), Export{To: "/new/data", Version: "3.7", Log: smallLog.Log})
		return err
	},
	"defrag": func(t *testing.T, d Dir) error {
		_, _, err := d.Defragment(t.Context())
		return err
	},
	"migrate": func(_ *testing.T, d Dir) error {
		_, err := d.StorageVersion()
		return err
	},
	"backup": func(_ *testing.T, d Dir) error { return Backup(d, Dir{FS: d.FS, Path: "/new/d"}) },
	"rescue": func(t *testing.T, d Dir) error {
		_, _, err := rescueOf(t, d, d.Path)
		return err
	},
}

func TestARefusalChangesNothing(t *testing.T) {
	_, used := usedMember(t)
	_, format1 := inFormat1(t, "")
	_, outside := inFormat1(t, "/disk/wal")
	withV2 := withEtcd(t, etcds[0], "/data/member/wal")
	const all = "start export defrag migrate backup rescue"
	for name, tc := range map[string]struct {
		from     *vfstest.Memory
		change   func(*testing.T, Dir)
		commands string
		want     string // of the first command
	}{
		"newer format":   {used, writing("format", "99\nmore\n"), all, "has format 99"},
		"damaged format": {used, writing("format", ""), all, "no format number"},
		"newer, beside":  {format1, writing("format", "99\n"), all, "has format 99"},
		"bad current":    {used, writing("current", "x"), all, "which is no database"},
		"lost marker":    {used, losing("marker.manifest"), all, "with its empty files"},
		"lost manifest":  {used, losing("/MANIFEST"), all, "cannot be read"},
		"lost tables":    {used, losing(".sst"), all, "cannot be read"},
		"lost database":  {used, deleting("/data/member/db"), all, "is missing"},
		"damaged manifest": {used, editing("/MANIFEST", func(b []byte) []byte {
			b[20] ^= 1
			return b
		}), "start export defrag backup rescue", "restore"},
		"damaged tables": {used, editing(".sst", func(b []byte) []byte {
			b[5] ^= 1
			return b
		}), all, "cannot be read"},
		"damaged log": {used, spoiling("key-3"), "start export defrag backup", "cairn restore /d"},
		"lost log":    {used, losing(".wal"), "start export backup", "cairn restore /data"},
		"older log":   {used, oldLog, "start export defrag backup", "ahead of the log"},
		"exported":    {used, writing("exported", "/x\n"), "start export", "were exported"},
		"unknown entry": {used, func(t *testing.T, d Dir) {
			log, rec, err := d.OpenLog(smallLog.Log)
			require.NoError(t, err)
			e := &raftpb.Entry{Index: new(uint64(8)), Term: new(uint64(1)), Data: []byte{0xff}}
			rec.HardState.Commit = e.Index
			require.NoError(t, log.Append(rec.HardState, []*raftpb.Entry{e}, true))
			require.NoError(t, log.Close())
		}, "start export rescue", "entry 8"},
		"backup by hand": {used, func(t *testing.T, d Dir) {
			_, backup := withBackup(t)
			putEtcdFile(t, d, backup)
		}, "start export rescue", "cairn restore"},
		"interrupted restore": {used, func(t *testing.T, d Dir) {
			require.NoError(t, d.FS.Rename("/data/member", "/data/member.tmp"))
		}, all, "was interrupted"},
		"member replaced":   {format1, replaceMember, "start export rescue", "was replaced"},
		"etcd has run":      {format1, etcdRuns, "start export rescue", "an etcd has run"},
		"format 1, damaged": {format1, losing("marker.manifest"), all, "cannot be read"},
		"no --wal-dir":      {outside, deleting(), "start export backup", "give the --wal-dir"},
		"etcd without log":  {withV2, losing(".wal"), all, "cairn restore"},
		"etcd without snap": {withV2, losing(".snap"), all, "the v2 keys"},
		"v2 keys": {withV2, func(t *testing.T, d Dir) {
			require.NoError(t, refusers["start"](t, d))
			logPuts(t, d, "since")
		}, "export", "keys of the v2 API"},
	} {
		t.Run(name, func(t *testing.T) {
			d := Dir{FS: durable(tc.from), Path: "/data"}
			tc.change(t, d)
			// These are the first things that a start would repair.
			losing(lockFile)(t, d)
			if d.now().HasLog {
				require.NoError(t, vfs.WriteFile(d.FS, d.now().Log+"/0.tmp", nil))
			}
			before := treeHash(t, d.FS)
			for i, command := range strings.Fields(tc.commands) {
				err := refusers[command](t, d)
				require.Error(t, err, command)
				if i == 0 {
					require.ErrorContains(t, err, tc.want)
				}
				require.Equal(t, before, treeHash(t, d.FS), command)
			}
		})
	}
	// The server has reasons of its own, such as the answers of other members.
	for _, fs := range []*vfstest.Memory{used, format1, withV2, vfstest.NewMemory()} {
		before := treeHash(t, fs)
		s, err := Dir{FS: fs, Path: "/data"}.Examine(t.Context(), smallLog)
		require.NoError(t, err)
		s.Close()
		require.Equal(t, before, treeHash(t, fs))
	}
}

// The machine that was read in the first phase writes in the second one.
func TestStartReadsTheStateOnce(t *testing.T) {
	d, _ := usedMember(t)
	s, err := d.Examine(t.Context(), smallLog)
	require.NoError(t, err)
	defer s.Close()
	log := s.Log
	require.NoError(t, s.Commit())
	m, err := s.Open(d.now().Databases(machine.Config{}, 0), log.Start.Index)
	require.NoError(t, err)
	require.Same(t, s.machine, m)
	require.NoError(t, m.Replay(log.Entries))
	require.NoError(t, m.Engine().Flush())
	require.NoError(t, m.Engine().Close())
	v, _ := opened(t, d)
	require.Equal(t, 36, v.KV.Keys())
}
