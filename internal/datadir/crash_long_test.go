//go:build long

package datadir

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// After a crash at any moment there is either the whole member, or one that no start takes for a
// member, and a second restore succeeds. After an error there is nothing.
func TestRestoreIsAllOrNothing(t *testing.T) {
	ops := []vfstest.Op{vfstest.OpCreate, vfstest.OpSync, vfstest.OpSyncDir, vfstest.OpRename,
		vfstest.OpRemove,
		vfstest.OpMkdir}
	members := newMembers("a", "b")
	for _, d := range []Dir{
		{Path: "/data"},
		{Path: "/data", WALPath: "/disk/wal"},
		{Path: "/data", WALPath: "/data/disk/wal"},
		{Path: "/data", WALPath: "/data/member/log"},
	} {
		fs, _ := withBackup(t)
		crashed := crashAtEach(fs, ops, func(fs vfs.FS) {
			d.FS = fs
			_, err := d.Restore(context.Background(), restoration(members...))
			require.NoError(t, err)
		})
		require.NotEmpty(t, crashed)
		whole := 0
		for i, fs := range crashed {
			d.FS = fs
			if d.now().HasMember {
				whole++
			} else {
				if isDir(fs, d.now().Staging.Path) {
					require.ErrorContains(t, d.refusal(layout.Start), "interrupted")
				}
				_, err := d.Restore(context.Background(), restoration(members...))
				require.NoError(t, err, "crash %d: %q", i, everything(t, fs, "/"))
			}
			v, _ := opened(t, d)
			require.Equal(t, 30, v.KV.Keys())
		}
		require.Positive(t, whole)
		require.Less(t, whole, len(crashed))

		for _, op := range ops {
			for skip := 0; ; skip++ {
				fs, _ := withBackup(t)
				faults := vfstest.NewFaults(fs, 1)
				// Pebble panics if it cannot sync its directory.
				faults.Add(vfstest.Rule{Op: vfstest.OpSyncDir, Path: "member.tmp/db", Delay: 1})
				faults.Sleep(func(time.Duration) {})
				faults.Add(vfstest.Rule{Op: op, Skip: skip, Times: 1, Err: errors.New("broken")})
				d.FS = faults
				if _, err := d.Restore(context.Background(), restoration(members...)); err == nil {
					break
				}
				d.FS = fs
				if !d.now().HasMember { // otherwise the error came after the last rename
					require.Equal(t, []string{"/backup.db"}, everything(t, fs, "/"), "%v %d", op,
						skip)
				}
			}
		}
	}
}

// crashAtEach runs f, and returns what a crash at each of these operations would leave of the file
// system.
func crashAtEach(fs *vfstest.Memory, ops []vfstest.Op, f func(vfs.FS)) (crashed []*vfstest.Memory) {
	faults := vfstest.NewFaults(fs, 1)
	for _, op := range ops {
		faults.Add(vfstest.Rule{Op: op, Delay: time.Nanosecond})
	}
	var mu sync.Mutex // the engine has goroutines of its own
	faults.Sleep(func(time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		n := len(crashed)
		crashed = append(crashed, fs.Crash(uint64(n), vfstest.Loss{KeepPercent: n % 3 * 50}))
	})
	f(faults)
	mu.Lock()
	defer mu.Unlock()
	return crashed
}

// After an error there is no data directory for an etcd, and the member can still start. If the
// error came after the last step, all files are there.
func TestExportIsAllOrNothing(t *testing.T) {
	late := 0
	for _, place := range places {
		o := Export{To: "/back", WALDir: place, Version: "3.7", Log: smallLog.Log}
		for _, op := range []vfstest.Op{vfstest.OpCreate, vfstest.OpSync, vfstest.OpSyncDir,
			vfstest.OpRename,
			vfstest.OpMkdir} {
			for skip := 0; ; skip++ {
				d, fs := exportable(t)
				faults := vfstest.NewFaults(fs, 1)
				// Pebble panics if it cannot sync its directory.
				faults.Add(vfstest.Rule{Op: vfstest.OpSyncDir, Path: "/replayed", Delay: 1})
				faults.Sleep(func(time.Duration) {})
				faults.Add(vfstest.Rule{Op: op, Skip: skip, Times: 1, Err: errors.New("broken")})
				d.FS = faults
				_, err := d.Export(t.Context(), o)
				d.FS = fs
				if err == nil {
					break
				}
				to := Dir{FS: fs, Path: "/back", WALPath: place}
				if to.now().HasMember {
					late++
					require.ErrorContains(t, d.checkExported(), "were exported to /back")
					isExported(t, to)
					continue
				}
				require.False(t, isDir(fs, "/back"))
				require.False(t, isDir(fs, "/fast"))
				require.NoError(t, d.checkExported())
				require.Equal(t, 40, running(t, d).KV.Keys())
			}
		}
	}
	require.Positive(t, late)
}

// After a crash at any moment the same export can run again, also if it fails the next time, and
// the member can start unless the export is complete.
func TestInterruptedExport(t *testing.T) {
	ops := []vfstest.Op{vfstest.OpCreate, vfstest.OpSync, vfstest.OpSyncDir, vfstest.OpRename,
		vfstest.OpRemove,
		vfstest.OpMkdir}
	for _, place := range places {
		o := Export{To: "/back", WALDir: place, Version: "3.7", Log: smallLog.Log}
		d, fs := exportable(t)
		complete, marked := 0, 0
		for _, fs := range crashAtEach(fs, ops, func(fs vfs.FS) {
			d.FS = fs
			_, err := d.Export(t.Context(), o)
			require.NoError(t, err)
		}) {
			d.FS = fs
			to := Dir{FS: fs, Path: "/back", WALPath: place}
			if to.now().HasMember {
				complete++
				require.ErrorContains(t, d.checkExported(), "were exported to /back")
				isExported(t, to)
				continue
			}
			if d.checkExported() != nil {
				marked++
				_, err := d.Export(t.Context(), Export{To: "/other", Version: "3.7",
					Log: smallLog.Log})
				require.ErrorContains(t, err, "were exported to /back")
				full := vfstest.NewFaults(fs, 1)
				full.Add(vfstest.Rule{Op: vfstest.OpCreate, Path: "/back", Err: errors.New("full")})
				d.FS = full
				_, err = d.Export(t.Context(), o)
				d.FS = fs
				require.ErrorContains(t, err, "full")
				require.NoError(t, d.checkExported())
			}
			_, err := d.Export(t.Context(), o)
			require.NoError(t, err)
			isExported(t, to)
		}
		require.Positive(t, complete)
		require.Positive(t, marked)
	}
}

// isExported checks the data directory of an etcd.
func isExported(t *testing.T, to Dir) {
	rec, err := wal.Load(to.fs(), to.etcdLog())
	require.NoError(t, err)
	require.Positive(t, rec.Start.Index)
	_, err = takeOver(t, to, smallLog)
	require.NoError(t, err)
	require.Equal(t, 40, running(t, to).KV.Keys())
}

// places are places for the log of an etcd with the data directory /back.
var places = []string{"", "/fast/etcd", "/back/member/wal", "/back/log"}

// After a crash at any moment the next start has the whole data, and after an error the etcd's
// files are as they were.
func TestTakeOverIsAllOrNothing(t *testing.T) {
	ops := []vfstest.Op{vfstest.OpCreate, vfstest.OpSync, vfstest.OpSyncDir, vfstest.OpRename,
		vfstest.OpRemove,
		vfstest.OpMkdir}
	for _, d := range []Dir{{Path: "/data"}, {Path: "/data", WALPath: "/disk/wal"}} {
		logDir := d.etcdLog()
		fs := withEtcd(t, etcds[0], logDir)
		before := contents(t, fs, "/")
		crashed := crashAtEach(fs, ops, func(fs vfs.FS) {
			d.FS = fs
			_, err := takeOver(t, d, smallLog)
			require.NoError(t, err)
		})
		require.NotEmpty(t, crashed)
		again := 0
		for i, fs := range crashed {
			d.FS = fs
			finishRename(t, fs)
			require.False(t, d.now().HasProxy)
			taken, err := takeOver(t, d, smallLog)
			require.NoError(t, err)
			if taken != nil {
				again++
			}
			require.Equal(t, 40, running(t, d).KV.Keys())
			if i%3 != 1 { // a partial loss of the disk can take both names of a moved directory
				keepsFiles(t, fs, before)
			}
		}
		require.Positive(t, again)
		require.Less(t, again, len(crashed))

		for _, op := range ops {
			for skip := 0; ; skip++ {
				fs := withEtcd(t, etcds[0], logDir)
				faults := vfstest.NewFaults(fs, 1)
				// Pebble panics if it cannot sync its directory.
				faults.Add(vfstest.Rule{Op: vfstest.OpSyncDir, Path: "cairn.tmp/db", Delay: 1})
				faults.Sleep(func(time.Duration) {})
				faults.Add(vfstest.Rule{Op: op, Skip: skip, Times: 1, Err: errors.New("broken")})
				d.FS = faults
				_, err := takeOver(t, d, smallLog)
				d.FS = fs
				keepsFiles(t, fs, before)
				if err == nil {
					break
				}
				_, err = takeOver(t, d, smallLog)
				require.NoError(t, err)
				require.Equal(t, 40, running(t, d).KV.Keys())
			}
		}
	}
}

// The process is killed, or the power fails, at each step of the move from cairn/ to member/.
func TestMigrationSurvivesACrash(t *testing.T) {
	for name, tc := range map[string]struct {
		wal    string
		before func(*testing.T, Dir)
		choice string
		keys   int
	}{
		"plain":           {"", deleting(), Refuse, 41},
		"log outside":     {"/disk/wal", deleting(), Refuse, 41},
		"log inside":      {"/data/member/wal", deleting(), Refuse, 41},
		"snap deleted":    {"", deleting("/data/member/snap"), Refuse, 41},
		"member deleted":  {"/disk/wal", deleting("/data/member"), Refuse, 41},
		"replaced, keep":  {"", replaceMember, Keep, 41},
		"replaced, again": {"", replaceMember, Again, 30},
		"etcd ran, keep":  {"", etcdRuns, Keep, 41},
		"etcd ran, again": {"/disk/wal", etcdRuns, Again, 40},
	} {
		t.Run(name, func(t *testing.T) {
			d, fs := inFormat1(t, tc.wal)
			tc.before(t, d)
			fs = durable(fs)
			before := contents(t, fs, "/")
			delete(before, "/data/proxy/README.txt")
			delete(before, "/data/cairn/origin.json")
			faults := vfstest.NewFaults(fs, 1)
			d.FS = faults
			s, err := d.Examine(t.Context(), choosing(tc.choice))
			require.NoError(t, err)
			for _, op := range []vfstest.Op{vfstest.OpCreate, vfstest.OpSync, vfstest.OpSyncDir,
				vfstest.OpRename,
				vfstest.OpRemove, vfstest.OpMkdir} {
				faults.Add(vfstest.Rule{Op: op, Delay: 1})
			}
			states := map[string]*vfstest.Memory{}
			crash := func(time.Duration) {
				for _, left := range []*vfstest.Memory{durable(fs), fs.Crash(0, vfstest.Loss{})} {
					states[fmt.Sprint(treeHash(t, left))] = left
				}
			}
			faults.Sleep(crash)
			require.NoError(t, s.Commit())
			s.Close()
			crash(0)
			require.Greater(t, len(states), 3)
			for _, fs := range states {
				d.FS = fs
				require.False(t, d.now().HasProxy)
				require.True(t, isDir(fs, d.proxy()) || !d.now().HasEtcd, "an etcd could start")
				_, err := takeOver(t, d, choosing(tc.choice))
				require.NoError(t, err, everything(t, fs, "/"))
				isSettled(t, d)
				keepsFiles(t, fs, before)
				require.Equal(t, tc.keys, running(t, d).KV.Keys())
			}
		})
	}
}

// finishRename removes the old name if a crash of vfstest.Memory has left both names of the member.
// A real file system renames a directory atomically.
func finishRename(t *testing.T, fs vfs.FS) {
	if exists(fs, "/data/member/"+layout.OriginFile) {
		require.NoError(t, fs.RemoveAll("/data/cairn"))
	}
}
