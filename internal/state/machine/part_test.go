package machine

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

const evictedSize = 512 << 10

// burstOf returns a machine whose key "k" is evicted, and 150 entries with the same txn.
func burstOf(t *testing.T, op *pb.RequestOp) (m *Machine, entries []*raftpb.Entry) {
	m, err := Open(Config{Keyspace: mvcc.Options{Memory: 1}}, mem.New())
	require.NoError(t, err)
	applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, evictedSize)})
	c := &wire.Command{ID: 1, Kind: wire.KindTxn,
		Body: mustMarshal(t, &pb.TxnRequest{Success: []*pb.RequestOp{op}})}
	for i := range uint64(150) {
		entries = append(entries, &raftpb.Entry{Index: new(m.Applied() + 1 + i),
			Term: new(uint64(1)), Data: wire.AppendCommand(nil, c)})
	}
	return m, entries
}

func TestPartEndsAfterManyWrittenValues(t *testing.T) {
	m, entries := burstOf(t, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
		RequestPut: &pb.PutRequest{Key: []byte("k"), IgnoreValue: true}}})
	var eff Effects
	n, err := m.ApplyPart(entries, &eff)
	require.NoError(t, err)
	require.Equal(t, partBytes/evictedSize, n)
	require.Equal(t, n, len(eff.Changes))
	require.Equal(t, entries[n-1].GetIndex(), m.View().Applied)
}

func TestEachAnswerOfABatchHasItsOwnAllowance(t *testing.T) {
	m, entries := burstOf(t, rangeOp(&pb.RangeRequest{Key: []byte("k")}))
	eff := Effects{Postpone: true}
	require.NoError(t, m.Apply(entries, &eff))
	records := m.Engine().View()
	defer records.Release()
	for _, r := range eff.Results {
		require.NoError(t, r.ReadNext(records))
		require.False(t, r.Omitted)
		require.Equal(t, evictedSize, len(r.Txn.Ops[0].Range.KVs[0].Fields().Value))
	}
}
