//go:build long

package datadir

import (
	"flag"
	"fmt"
	"io"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

var allCalls = flag.Bool("datadir.all-calls", false,
	"also fail the calls that change files, and those inside of a database")

// startMember does what a server without autopilot does. It returns the number of keys, or 0 for a
// new member.
func startMember(t *testing.T, d Dir) (keys int, err error) {
	if _, err := d.Offer(); err != nil {
		return 0, err
	}
	s, err := d.Examine(t.Context(), smallLog)
	if err != nil {
		return 0, err
	}
	defer s.Close()
	if s.Log == nil {
		return 0, nil
	}
	if err := d.AcceptOffer(); err != nil {
		return 0, err
	}
	if err := s.Commit(); err != nil {
		return 0, err
	}
	log, rec, err := d.OpenLog(smallLog.Log)
	if err != nil {
		return 0, err
	}
	defer func() { _ = log.Close() }()
	m, err := s.Open(s.Dir().Databases(machine.Config{}, 0), rec.Start.Index)
	if err != nil {
		return 0, err
	}
	defer func() { _ = m.Engine().Close() }()
	err = m.Replay(rec.Entries)
	return m.View().KV.Keys(), err
}

// faultCase is an operation on /data, which may also fill /new/data.
type faultCase struct {
	disk    *vfstest.Memory
	run     func(*testing.T, Dir) (keys int, err error)
	wal     string
	volumes []string
	// deletes is set if the operation is meant to delete the data, which are a copy of a backup.
	deletes bool
}

func (c faultCase) on(fs vfs.FS) Dir {
	return Dir{FS: volumes{fs, c.volumes}, Path: "/data", WALPath: c.wal}
}

// diskOutcome is what the next start finds.
type diskOutcome struct {
	keys    [2]int // in /data and /new/data
	refused [2]bool
	offer   bool
	standby bool
}

func (c faultCase) outcome(t *testing.T, disk *vfstest.Memory) (o diskOutcome) {
	d := c.on(durable(disk))
	o.offer, o.standby = d.now().HasOffer, d.now().HasStandby
	for i, d := range []Dir{d, {FS: d.FS, Path: "/new/data"}} {
		keys, err := startMember(t, d)
		o.keys[i], o.refused[i] = keys, err != nil
	}
	return o
}

func faultCases(t *testing.T) map[string]faultCase {
	plain := func(f func(*testing.T, Dir) error) func(*testing.T, Dir) (int, error) {
		return func(t *testing.T, d Dir) (int, error) { return 0, f(t, d) }
	}
	empty, _ := withBackup(t)
	_, used := usedMember(t)
	_, format1 := inFormat1(t, "/disk/wal")
	d, twoVersions := inFormat1(t, "")
	etcdRuns(t, d)
	etcd := withEtcd(t, etcds[1], "/data/member/wal")
	restore := plain(func(t *testing.T, d Dir) error {
		r := restoration(newMembers("a")...)
		r.Offer = true
		_, err := d.Restore(t.Context(), r)
		return err
	})
	offer, standby := durable(empty), durable(empty)
	_, err := restore(t, Dir{FS: offer, Path: "/data"})
	require.NoError(t, err)
	require.NoError(t, MakeDir(standby, "/data/member.tmp"))
	require.NoError(t, vfs.WriteFile(standby, "/data/member.tmp/"+ResumeFile, nil))
	join := plain(func(_ *testing.T, d Dir) error { return d.DropOffer() })
	verify := plain(func(_ *testing.T, d Dir) error { return Verify(io.Discard, d) })
	backup := plain(func(_ *testing.T, d Dir) error {
		return Backup(d, Dir{FS: d.FS, Path: "/new/data"})
	})
	return map[string]faultCase{
		"start":                  {disk: used, run: startMember},
		"start with an offer":    {disk: offer, run: startMember},
		"start in format 1":      {disk: format1, run: startMember, wal: "/disk/wal"},
		"start, two versions":    {disk: twoVersions, run: startMember},
		"start of a standby":     {disk: standby, run: startMember},
		"take-over":              {disk: etcd, run: startMember},
		"take-over in place":     {disk: etcd, run: startMember, volumes: []string{"/data/member"}},
		"join with data":         {disk: used, run: join},
		"join with an offer":     {disk: offer, run: join, deletes: true},
		"restore":                {disk: empty, run: restore, wal: "/disk/wal"},
		"restore over data":      {disk: used, run: restore},
		"restore over a standby": {disk: standby, run: restore},
		"restore over an offer":  {disk: offer, run: restore, deletes: true},
		"rescue":                 {disk: used, run: plain(refusers["rescue"])},
		"export":                 {disk: used, run: plain(refusers["export"])},
		"backup":                 {disk: used, run: backup},
		"verify":                 {disk: used, run: verify},
	}
}

// Each call to the file system fails in turn. The operation then has its usual result, or it
// returns an error and has lost no data.
func TestEachCallFailsInTurn(t *testing.T) {
	for name, c := range faultCases(t) {
		t.Run(name, func(t *testing.T) {
			disk := durable(c.disk)
			wantKeys, refusal := c.run(t, c.on(disk))
			before, after, runs := c.outcome(t, c.disk), c.outcome(t, disk), 0
			for op := vfstest.OpCreate; op <= vfstest.OpStat; op++ {
				reads := op == vfstest.OpStat || op == vfstest.OpList || op == vfstest.OpRead
				for skip := 0; reads || *allCalls; skip++ {
					disk := durable(c.disk)
					fs, failed := failingOnce(disk, op, skip)
					keys, err := c.run(t, c.on(fs))
					if !failed.Load() {
						break
					}
					runs++
					got, where := c.outcome(t, disk), fmt.Sprint(op, " ", skip, ": ", err)
					switch {
					case err == nil:
						require.NoError(t, refusal, where)
						require.Equal(t, wantKeys, keys, where)
						require.Equal(t, after, got, where)
					case refusal != nil:
						require.Equal(t, before, got, where)
					case c.deletes:
						require.Contains(t, [][2]int{before.keys, {}}, got.keys, where)
					default:
						require.Contains(t, [][2]int{before.keys, after.keys}, got.keys, where)
					}
				}
			}
			require.Positive(t, runs)
			t.Log(runs, "calls")
		})
	}
}

func failingOnce(fs vfs.FS, op vfstest.Op, skip int) (_ vfs.FS, failed *atomic.Bool) {
	faults, failed := vfstest.NewFaults(fs, 1), new(atomic.Bool)
	faults.Sleep(func(time.Duration) { failed.Store(true) })
	for _, database := range []string{"db", "replayed"} {
		// Pebble panics if it cannot sync its directory.
		faults.Add(vfstest.Rule{Op: vfstest.OpSyncDir, Path: database})
		if !*allCalls {
			faults.Add(vfstest.Rule{Op: op, Path: database + "/"})
		}
	}
	faults.Add(vfstest.Rule{Op: op, Skip: skip, Times: 1, Err: syscall.EIO, Delay: 1})
	return faults, failed
}
