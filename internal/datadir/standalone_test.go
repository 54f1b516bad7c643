package datadir

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

func TestCopyOfAMemberWithTheDefaultURLStandsAlone(t *testing.T) {
	urls, eng := []string{"http://localhost:2380"}, mem.New()
	table, err := cluster.Open(eng)
	require.NoError(t, err)
	batch := eng.NewBatch()
	require.NoError(t, table.Found(batch, []cluster.Member{{ID: 1, PeerURLs: urls}}))
	rec := &wal.Recovered{Metadata: wal.Metadata{NodeID: 2, ClusterID: 3},
		HardState: &raftpb.HardState{Term: new(uint64(1))}}
	log, err := wal.Create(vfstest.NewMemory(), "/wal", rec.Metadata,
		wal.Options{SegmentSize: 4096})
	require.NoError(t, err)
	require.NoError(t, StandAlone(log, rec, table.View(), history.Position{}, Alone{}))
	require.NoError(t, log.Close())

	for _, e := range rec.Entries {
		cc := &raftpb.ConfChange{}
		require.NoError(t, proto.Unmarshal(e.GetData(), cc))
		require.NoError(t, table.Check(cc))
		require.NoError(t, table.Apply(batch, cc))
	}
	require.Equal(t, []cluster.Member{{ID: 2, PeerURLs: urls}}, table.View().Members())
}
