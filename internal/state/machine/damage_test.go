package machine

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

var errBadBlock = &engine.Damage{Cause: errors.New("bad block")}

func TestApplyReadsNoAnswerFromTheDisk(t *testing.T) {
	put := &pb.PutRequest{Key: []byte("a001"), PrevKv: true}
	for kind, body := range map[wire.Kind][]byte{
		wire.KindPut:         mustMarshal(t, put),
		wire.KindDeleteRange: mustMarshal(t, &pb.DeleteRangeRequest{Key: put.Key, PrevKv: true}),
		wire.KindTxn: mustMarshal(t, &pb.TxnRequest{Success: []*pb.RequestOp{
			rangeOp(&pb.RangeRequest{Key: put.Key, RangeEnd: []byte("a009")}),
			{Request: &pb.RequestOp_RequestPut{RequestPut: put}},
			{Request: &pb.RequestOp_RequestPut{RequestPut: put}},
			rangeOp(&pb.RangeRequest{Key: put.Key, Revision: 10}),
			rangeOp(&pb.RangeRequest{Key: []byte("a002"), SortTarget: pb.RangeRequest_VALUE}),
		}}),
	} {
		m := withEvictedKeys(t)
		m.eng.(*mem.Engine).FailReads(errBadBlock)
		got := applyBody(t, m, kind, body, true)
		m.eng.(*mem.Engine).FailReads(nil)
		require.NotNil(t, got.Postponed, kind)
		for records := m.eng.View(); got.Postponed != nil; {
			require.NoError(t, got.ReadNext(records))
		}
		require.Equal(t, applyBody(t, withEvictedKeys(t), kind, body, false), got)
	}
}

func TestEachAnswerHasItsOwnAllowance(t *testing.T) {
	const size = 500_000
	m, err := Open(Config{Keyspace: mvcc.Options{Memory: 1}}, mem.New())
	require.NoError(t, err)
	applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, size)})
	c := &wire.Command{ID: 1, Kind: wire.KindTxn, Body: mustMarshal(t,
		&pb.TxnRequest{Success: []*pb.RequestOp{rangeOp(&pb.RangeRequest{Key: []byte("k")})}})}
	var entries []*raftpb.Entry
	for i := range uint64(minAnswerBytes/size + 2) {
		entries = append(entries, &raftpb.Entry{Index: new(m.Applied() + 1 + i),
			Term: new(uint64(1)), Data: wire.AppendCommand(nil, c)})
	}
	eff := Effects{Postpone: true}
	require.NoError(t, m.Apply(entries, &eff))
	for _, r := range eff.Results {
		require.NotNil(t, r.Postponed)
		require.NoError(t, r.ReadNext(m.eng.View()))
		require.Equal(t, size, len(r.Txn.Ops[0].Range.KVs[0].Fields().Value))
	}
}

func TestACompactionPassesDamagedRecords(t *testing.T) {
	m := withEvictedKeys(t)
	compact := func() (removed int) {
		applyOne(t, m, wire.KindCompaction, &pb.CompactionRequest{Revision: m.View().KV.Rev()})
		for {
			n, done, err := m.CompactStep(100)
			require.NoError(t, err)
			if removed += n; done {
				return removed
			}
		}
	}
	compact() // the next one has few records, and reads them
	applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: []byte("a001")})
	m.eng.(*mem.Engine).FailReads(errBadBlock)
	require.Equal(t, 1, compact())
}
