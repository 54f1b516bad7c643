package wal

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The log replaces entries, begins segments and releases them. Entries returns the newest entry of
// each index.
func TestEntriesAgainstModel(t *testing.T) {
	for seed := range uint64(8) {
		r, fs := rand.New(rand.NewPCG(seed, 0)), newFS(t)
		size := []int{100, placeEvery / 8}[seed%2]
		o := Options{SegmentSize: int64(30 * size)}
		l := mustCreate(t, fs, o)
		var model []*raftpb.Entry
		term, commit, lowest := uint64(1), 0, 0
		for range 100 {
			switch r.IntN(12) {
			case 0, 1:
				term, model = term+1, model[:commit+r.IntN(len(model)-commit+1)]
			case 2:
				if commit > 0 {
					e := model[commit-1]
					require.NoError(t, l.Mark(Mark{Index: *e.Index, Term: *e.Term}))
					require.NoError(t, l.Release(uint64(commit)))
					require.NoError(t, l.Prune(math.MaxInt64))
				}
			case 3:
				require.NoError(t, l.Close())
				var rec *Recovered
				l, rec = mustOpen(t, fs, o)
				lowest = int(rec.Start.Index)
			}
			from := len(model)
			for range 1 + r.IntN(8) {
				data := fmt.Sprint(r.Int(), strings.Repeat("x", r.IntN(size)))
				model = append(model, entry(term, uint64(len(model)+1), data))
			}
			commit += r.IntN(min(8, len(model)-commit))
			require.NoError(t, l.Append(hard(term, 0, uint64(commit)), model[from:], true))

			want := model[lowest+r.IntN(len(model)-lowest):]
			want = want[:1+r.IntN(len(want))]
			got, err := l.Entries(*want[0].Index, *want[len(want)-1].Index, math.MaxInt)
			require.NoError(t, err)
			require.Len(t, got, len(want))
			for i, e := range want {
				require.Equal(t, e.Data, got[i].Data)
				has, _ := l.Term(*e.Index)
				require.Equal(t, *e.Term, has)
			}
		}
	}
}

func TestEntriesBeforeASnapshotAreGone(t *testing.T) {
	for _, index := range []uint64{8, 10, 20} {
		fs := newFS(t)
		l := mustCreate(t, fs, Options{})
		require.NoError(t, l.Append(hard(1, 0, 3), run(1, 1, 10), true))
		require.NoError(t, l.Mark(Mark{Index: index, Term: 2}))
		require.NoError(t, l.Append(hard(2, 0, index+2), run(2, index+1, index+2), true))
		for range 2 {
			_, err := l.Entries(7, 8, 100)
			require.ErrorIs(t, err, ErrGone)
			got, err := l.Entries(index+1, index+2, 100)
			require.NoError(t, err)
			require.Len(t, got, 2)
			require.NoError(t, l.Close())
			l, _ = mustOpen(t, fs, Options{})
		}
	}
}

// released returns a log with 20 entries, each in a segment of its own. It needs only the last one.
func released(t *testing.T, fs vfs.FS) *Log {
	l := mustCreate(t, fs, Options{SegmentSize: 1000})
	for i := range uint64(20) {
		e := entry(1, i+1, strings.Repeat("x", 1000))
		require.NoError(t, l.Append(hard(1, 0, i+1), []*raftpb.Entry{e}, true))
	}
	require.NoError(t, l.Mark(Mark{Index: 20, Term: 1}))
	require.NoError(t, l.Release(20))
	return l
}

// pruned prunes a log often enough, and counts the files of old segments.
func pruned(t *testing.T, l *Log, keep int64) int {
	for range 10 {
		require.NoError(t, l.Prune(keep))
	}
	old, err := listFiles(l.fs, l.dir, oldSuffix)
	require.NoError(t, err)
	return len(old)
}

// smallDisk has 5000 free bytes, and no space for the name of an old segment if full is set.
type smallDisk struct {
	vfs.FS
	full bool
}

func (smallDisk) GetDiskUsage(string) (pvfs.DiskUsage, error) {
	return pvfs.DiskUsage{AvailBytes: 5000}, nil
}

func (d smallDisk) Rename(from, to string) error {
	if d.full && strings.HasSuffix(to, oldSuffix) {
		return syscall.ENOSPC
	}
	return d.FS.Rename(from, to)
}

func TestOldSegmentsHaveBounds(t *testing.T) {
	fs := newFS(t)
	l := released(t, fs)
	require.Equal(t, 19, pruned(t, l, 1<<20))
	require.Equal(t, 5, pruned(t, l, 6000))
	_, err := l.Entries(14, 20, 2000)
	require.ErrorIs(t, err, ErrGone)
	got, err := l.Entries(15, 20, 2000)
	require.NoError(t, err)
	require.Len(t, got, 2)

	require.NoError(t, vfs.WriteFile(fs, l.path(l.old[0].name), []byte("damaged")))
	_, err = l.Entries(15, 20, 2000)
	require.Error(t, err)
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, fs, Options{})
	require.Zero(t, pruned(t, l, 1<<20), "a start has no use for them")

	require.Equal(t, 2, pruned(t, released(t, smallDisk{FS: newFS(t)}), 1<<20))
	require.Zero(t, pruned(t, released(t, smallDisk{newFS(t), true}), 1<<20))
}
