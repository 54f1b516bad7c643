//go:build long

package datadir

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// mountings are layouts in which member/ keeps its name.
var mountings = map[string]struct {
	wal    string
	points []string
}{
	"member":          {"", []string{"/data/member"}},
	"log":             {"", []string{"/data/member/wal"}},
	"member, wal-dir": {"/disk/wal", []string{"/data/member", "/disk/wal"}},
}

// crashStates runs f, and returns what a kill or a loss of power leaves at each step.
func crashStates(t *testing.T, fs *vfstest.Memory, f func(vfs.FS)) map[string]*vfstest.Memory {
	faults := vfstest.NewFaults(fs, 1)
	for _, op := range []vfstest.Op{vfstest.OpSyncDir, vfstest.OpRename, vfstest.OpRemove} {
		faults.Add(vfstest.Rule{Op: op, Delay: 1})
	}
	left := make(chan *vfstest.Memory, 1000) // the engine has goroutines of its own
	crash := func(time.Duration) {
		left <- durable(fs)
		left <- fs.Crash(0, vfstest.Loss{})
	}
	faults.Sleep(crash)
	f(faults)
	crash(0)
	states := map[string]*vfstest.Memory{}
	for len(left) > 0 {
		fs := <-left
		states[fmt.Sprint(everything(t, fs, "/"))] = fs
	}
	require.Greater(t, len(states), 5)
	return states
}

// bothNames reports whether vfstest.Memory has left a renamed file under both of its names. A real
// file system renames atomically.
func bothNames(fs vfs.FS, pairs ...string) bool {
	for ; len(pairs) > 0; pairs = pairs[2:] {
		if isDir(fs, pairs[0]) && isDir(fs, pairs[1]) {
			return true
		}
	}
	return false
}

func TestTakeOverInPlaceSurvivesACrash(t *testing.T) {
	for name, m := range mountings {
		t.Run(name, func(t *testing.T) {
			d := Dir{Path: "/data", WALPath: m.wal}
			fs := withEtcd(t, etcds[0], d.etcdLog())
			before, resumed := contents(t, fs, "/"), 0
			for files, fs := range crashStates(t, fs, func(fs vfs.FS) {
				d.FS = volumes{fs, m.points}
				_, err := takeOver(t, d, smallLog)
				require.NoError(t, err)
			}) {
				if bothNames(fs, d.etcdSnap(), d.ready()+"/etcd.old/snap",
					"/data/member/db", d.ready()+"/db",
					"/data/member/etcd.old", d.ready()+"/etcd.old") {
					continue
				}
				d.FS = volumes{fs, m.points}
				require.False(t, d.now().Empty(), files)
				require.True(t, d.now().HasMember, files)
				if d.now().Switching {
					resumed++
					require.ErrorContains(t, d.refusal(layout.ReadData), "was interrupted")
				}
				_, err := takeOver(t, d, smallLog)
				require.NoError(t, err, files)
				require.Equal(t, 40, running(t, d).KV.Keys(), files)
				require.False(t, d.now().HasEtcd || exists(fs, d.ready()), files)
				isSettled(t, d)
				keepsFiles(t, fs, before)
			}
			require.Positive(t, resumed)
		})
	}
}

func TestRestoreInPlaceSurvivesACrash(t *testing.T) {
	for name, m := range mountings {
		for _, offer := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", offer), func(t *testing.T) {
				d, r := Dir{Path: "/data", WALPath: m.wal}, restoration(newMembers("a")...)
				r.Offer = offer
				fs, _ := withBackup(t)
				for _, point := range m.points {
					require.NoError(t, MakeDir(fs, point+"/"+layout.LostAndFound))
				}
				for files, fs := range crashStates(t, fs, func(fs vfs.FS) {
					d.FS = volumes{fs, m.points}
					_, err := d.Restore(t.Context(), r)
					require.NoError(t, err)
					require.NoError(t, d.DropOffer())
				}) {
					d.FS = volumes{fs, m.points}
					if d.now().HasMember && offer {
						_, err := d.Offer() // a start finishes the deletion
						require.NoError(t, err, files)
						if !d.now().HasOffer && d.now().HasMember { // only the format is left
							require.True(t, d.now().Empty(), files)
							continue
						}
					}
					if !d.now().HasMember {
						if isDir(fs, d.now().Staging.Path) {
							_, err := takeOver(t, d, smallLog)
							require.ErrorContains(t, err, "interrupted", files)
						}
						_, err := d.Restore(t.Context(), r)
						require.NoError(t, err, files)
					}
					require.Equal(t, offer, d.now().HasOffer, files)
					require.NoError(t, Verify(io.Discard, d), files)
					require.Equal(t, 30, running(t, d).KV.Keys(), files)
					for _, point := range m.points {
						require.True(t, isDir(fs, point+"/"+layout.LostAndFound), files)
					}
				}
			})
		}
	}
}

// Somebody has copied the files of an etcd into the volume of a cairn.
func TestTakeOverAgainInPlace(t *testing.T) {
	d, fs := exportable(t)
	logPuts(t, d, "since")
	d.FS = volumes{fs, []string{"/data/member"}}
	deleting("/data/member/snap", "/data/member/wal")(t, d)
	for _, n := range []string{"snap", "wal"} {
		require.NoError(t, fs.Rename("/data/member/etcd.old/"+n, "/data/member/"+n))
	}
	_, err := takeOver(t, d, choosing(Again))
	require.NoError(t, err)
	require.Equal(t, 40, running(t, d).KV.Keys())
	require.True(t, isDir(fs, "/data/member/cairn.old/db"))
}
