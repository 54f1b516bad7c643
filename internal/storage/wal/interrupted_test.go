package wal

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// A crash interrupts the installation of a snapshot at index 23, behind its mark. The member
// catches up from the log instead, or from a snapshot of another leader at index 20. So no start
// may begin at that mark.
func TestMarkOfAnInterruptedInstallation(t *testing.T) {
	for _, test := range []struct{ restart, snapshot bool }{
		{false, false}, {true, false}, {false, true}, {true, true},
	} {
		fs := vfstest.NewMemory()
		require.NoError(t, fs.MkdirAll("d", 0o700))
		l, err := Create(fs, "d/wal", Metadata{NodeID: 1, ClusterID: 2}, Options{SegmentSize: 4096})
		require.NoError(t, err)
		write := func(first, last uint64) {
			for i := first; i <= last; i++ {
				require.NoError(t, l.Append(&raftpb.HardState{Term: new(uint64(1)),
					Vote:   new(uint64(1)),
					Commit: &i}, []*raftpb.Entry{{Index: &i, Term: new(uint64(1)),
					Data: make([]byte, 200)}}, true))
			}
		}
		write(1, 11)
		require.NoError(t, l.Mark(Mark{Index: 23, Term: 1,
			ConfState: &raftpb.ConfState{Voters: []uint64{1}}}))
		if test.restart {
			require.NoError(t, l.Close())
			l, _, err = Open(fs, "d/wal", Options{SegmentSize: 4096})
			require.NoError(t, err)
		}
		start := uint64(0)
		if test.snapshot {
			start = 20
			require.NoError(t, l.Mark(Mark{Index: start, Term: 1,
				ConfState: &raftpb.ConfState{Voters: []uint64{1}}}))
			require.NoError(t, l.Append(&raftpb.HardState{Term: new(uint64(1)),
				Vote: new(uint64(1)), Commit: &start}, nil, true))
		}
		write(max(start+1, 12), 40)
		require.NoError(t, l.Release(40))
		require.NoError(t, l.Close())
		_, rec, err := Open(fs, "d/wal", Options{})
		require.NoError(t, err)
		require.Equal(t, start, rec.Start.Index)
		require.Len(t, rec.Entries, 40-int(start))
		rep, err := Verify(fs, "d/wal")
		require.NoError(t, err)
		require.Equal(t, start, rep.Marks[len(rep.Marks)-1].Index)
	}
}
