package layout

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

const member = "member/db/1.sst member/wal/0000000000000000-0000000000000000.wal "

// plans has the actions for Start, Restore, ExportInto and Discard, by the files in a directory.
var plans = map[string][4]Action{
	"":                               {Create, Create, Create, Nothing},
	"joining fixtures/peer/cert.pem": {Create, Create, Create, Nothing},
	"lost+found/1 before-heal-7.db":  {Create, Create, Create, Nothing},
	"member/format member/current member/snap": {Create, Create, Refuse, Nothing},
	"cairn.lock member/cairn.lock":             {Create, Create, Create, Nothing},
	"unknown":                                  {Create, Refuse, Refuse, Nothing},
	"member/unknown":                           {Create, Refuse, Refuse, Nothing},
	member:                                     {Open, Refuse, Refuse, Nothing},
	member + "member/offer":                    {Open, ReplaceOffer, Refuse, Nothing},
	member + "member/member.tmp/log.place":     {Open, Refuse, Refuse, DropStaging},
	"member/db/1.sst":                          {Refuse, Refuse, Refuse, Nothing},
	"member/db-0000000000000007/1.sst":         {Refuse, Refuse, Refuse, Nothing},
	"member.tmp/db/1.sst":                      {Refuse, Create, Create, DropPlaced},
	"member/member.tmp/db/1.sst member/format": {Refuse, Create, Create, DropPlaced},
	"member.tmp/standby.json":                  {Refuse, Create, Refuse, Nothing},
	"member/cairn.new/etcd.old/snap/db":        {Refuse, Refuse, Refuse, Nothing},
}

func withFiles(t *testing.T, files string) vfs.FS {
	fs := vfstest.NewMemory()
	for name := range strings.FieldsSeq(files) {
		path := filepath.Join("/data", name)
		require.NoError(t, fs.MkdirAll(filepath.Dir(path), vfs.DirMode))
		require.NoError(t, vfs.WriteFile(fs, path, nil))
	}
	return fs
}

func TestPlans(t *testing.T) {
	for files, want := range plans {
		s, err := Scan(withFiles(t, files), Location{Root: "/data"})
		require.NoError(t, err)
		require.Equal(t, want[0] == Create, s.Empty(), files)
		for i, op := range []Operation{Start, Restore, ExportInto, Discard} {
			got, err := Plan(s, op)
			require.Equal(t, want[i], got, "operation %d on %q: %v", op, files, err)
			require.Equal(t, got == Refuse, err != nil)
		}
	}
}

func TestAFailedReadChangesNoPlan(t *testing.T) {
	at := Location{Root: "/data"}
	for files := range plans {
		fs := withFiles(t, files)
		counter := vfstest.NewFaults(fs, 1)
		sound, err := Scan(counter, at)
		require.NoError(t, err)
		for _, call := range []vfstest.Op{vfstest.OpStat, vfstest.OpList, vfstest.OpOpen} {
			for skip := range counter.Count(call) {
				faults := vfstest.NewFaults(fs, 1)
				faults.Add(vfstest.Rule{Op: call, Skip: skip, Times: 1, Err: syscall.EIO})
				s, err := Scan(faults, at)
				if err != nil {
					require.ErrorIs(t, err, syscall.EIO)
					continue
				}
				for op := range Discard + 1 {
					want, _ := Plan(sound, op)
					got, _ := Plan(s, op)
					require.Contains(t, []Action{want, Refuse}, got, "%q: %v %d", files, call, skip)
				}
			}
		}
	}
}

func TestADirectoryWithAnyDataIsNotEmpty(t *testing.T) {
	for _, s := range []State{{HasLog: true}, {HasEtcd: true}, {Paths: Paths{Taken: true}}} {
		require.False(t, s.Empty(), "%+v", s)
	}
}

func TestAStartOpensNoLogOfAnInterruptedRestore(t *testing.T) {
	for _, c := range []struct {
		hasMember, ofRestore, opens bool
	}{{true, true, true}, {false, false, true}, {false, true, false}} {
		s := State{HasLog: true, HasMember: c.hasMember, Staging: Staging{OwnsLog: c.ofRestore}}
		action, _ := Plan(s, Start)
		require.Equal(t, c.opens, action == Open, "%+v", c)
	}
}

func TestARestoreAcceptsOnlyAnEmptyPlaceForTheLog(t *testing.T) {
	place := rootEntry{name: "logs", holdsLog: true}
	require.True(t, State{}.inTheWay(place, false))
	require.False(t, State{}.inTheWay(place, true), "the log is that of the offer")
	place.vacantLog = true
	require.False(t, State{}.inTheWay(place, false))
}
