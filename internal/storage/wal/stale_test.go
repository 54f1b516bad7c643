package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestAnEarlyCopyOfASegment(t *testing.T) {
	for name, tc := range map[string]struct {
		mark, commit uint64
		owner        Metadata
		opens        bool
	}{
		"before the mark":           {55, 60, testMeta, true},
		"with entries after it":     {5, 60, testMeta, false},
		"the mark is not committed": {55, 50, testMeta, false},
		"of another member":         {55, 60, Metadata{NodeID: 7, ClusterID: 7}, false},
	} {
		t.Run(name, func(t *testing.T) {
			fs, o := newFS(t), Options{SegmentSize: 1024, NoteSize: true}
			early, err := CreateFrom(fs, "/m/early", tc.owner, Beginning{Entries: run(1, 1, 2)}, o)
			require.NoError(t, err)
			require.NoError(t, early.Close())
			l := mustCreate(t, fs, o)
			for i := uint64(1); i <= 60; i++ {
				require.NoError(t, l.Append(hard(1, 1, min(i, tc.commit)), run(1, i, i), true))
			}
			require.NoError(t, l.Mark(Mark{Index: tc.mark, Term: 1}))
			require.NoError(t, l.Close())
			first := "/m/wal/" + segmentName(0, 0)
			require.NoError(t, vfs.Copy(fs, "/m/early/"+segmentName(0, 0), first))

			report, verifyErr := Verify(fs, "/m/wal")
			_, loadErr := Load(fs, "/m/wal")
			l, rec, openErr := Open(fs, "/m/wal", o)
			for _, err := range []error{verifyErr, loadErr, openErr} {
				require.Equal(t, tc.opens, err == nil, err)
			}
			_, err = fs.Stat(first)
			require.Equal(t, tc.opens, vfs.IsNotExist(err))
			if !tc.opens {
				return
			}
			require.Equal(t, []string{first}, report.Stale)
			require.Equal(t, []string{first}, rec.Stale)
			require.Equal(t, "1:56-60 ", show(t, rec.Entries))
			_, err = l.Entries(1, 2, 1000)
			require.ErrorIs(t, err, ErrGone)
			require.NoError(t, l.Close())
		})
	}
}
