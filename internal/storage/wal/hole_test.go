package wal

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

var smallSegments = Options{SegmentSize: 64 << 10}

// tornLog has ten writes of three sectors each. The last one is torn. fifth is the offset of the
// sector in which the fifth write begins.
func tornLog(t *testing.T) (fs *vfstest.Memory, fifth int64) {
	fs = newFS(t)
	l := mustCreate(t, fs, smallSegments)
	for i := uint64(1); i <= 10; i++ {
		if i == 5 {
			fifth = l.off / sectorSize * sectorSize
		}
		e := entry(1, i, strings.Repeat("x", 3*sectorSize))
		require.NoError(t, l.Append(hard(1, 1, i-1), []*raftpb.Entry{e}, true))
	}
	require.NoError(t, l.Close())
	zero(t, fs, l.off-sectorSize, sectorSize)
	return fs, fifth
}

func TestHoleInsideOfARecordAndATornEnd(t *testing.T) {
	fs, fifth := tornLog(t)
	zero(t, fs, fifth+sectorSize, sectorSize)
	var damage *CorruptError
	_, _, err := Open(fs, "/m/wal", smallSegments)
	require.ErrorAs(t, err, &damage)
}

// All bytes behind a lost length field may be one value. So the log opens, with a warning.
func TestHoleOverALengthFieldAndATornEnd(t *testing.T) {
	fs, fifth := tornLog(t)
	rep, err := Verify(fs, "/m/wal")
	require.NoError(t, err)
	require.NotContains(t, rep.Torn.Reason, doubt)
	zero(t, fs, fifth, sectorSize)
	l, rec := mustOpen(t, fs, smallSegments)
	require.Contains(t, rec.Repaired.Reason, doubt)
	require.NoError(t, l.Close())
}
