package machine

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

func rangeOp(q *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: q}}
}

// withEvictedKeys returns a machine with 1000 keys below "b". Most values are only in its engine.
func withEvictedKeys(t *testing.T) *Machine {
	m, err := Open(Config{Keyspace: mvcc.Options{Memory: 200_000, LargeDeletion: 100}}, mem.New())
	require.NoError(t, err)
	for i := range 1000 {
		applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: fmt.Appendf(nil, "a%03d", i),
			Value: fmt.Appendf(nil, "%0999d", i)})
	}
	return m
}

func applyBody(t *testing.T, m *Machine, kind wire.Kind, body []byte, postpone bool) Result {
	e := &raftpb.Entry{Index: new(m.Applied() + 1), Term: new(uint64(1)),
		Data: wire.AppendCommand(nil, &wire.Command{ID: 1, Kind: kind, Body: body})}
	eff := Effects{Postpone: postpone}
	require.NoError(t, m.Apply([]*raftpb.Entry{e}, &eff))
	return eff.Results[0]
}

// Each read sees the keys as they were at its place in the txn, also after a compaction.
func TestPostponedAnswersEqualOthers(t *testing.T) {
	a, b := []byte("a"), []byte("b")
	all := rangeOp(&pb.RangeRequest{Key: a, RangeEnd: b})
	body := mustMarshal(t, &pb.TxnRequest{Success: []*pb.RequestOp{
		all, putOp("a000"), all, putOp("a001"),
		rangeOp(&pb.RangeRequest{Key: a, RangeEnd: b, Revision: 500}),
		rangeOp(&pb.RangeRequest{Key: a, RangeEnd: b, Limit: 3, SortTarget: pb.RangeRequest_MOD}),
		{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{
			Key: []byte("a1"), RangeEnd: b, PrevKv: true}}},
		all,
	}})
	want := applyBody(t, withEvictedKeys(t), wire.KindTxn, body, false)
	require.Len(t, want.Txn.Ops[6].PrevKVs.KVs, 900)

	m := withEvictedKeys(t)
	got := applyBody(t, m, wire.KindTxn, body, true)
	require.Empty(t, got.Txn.Ops[6].PrevKVs.KVs)
	records := m.Engine().View()
	defer records.Release()
	applyOne(t, m, wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: a, RangeEnd: b})
	applyOne(t, m, wire.KindCompaction, &pb.CompactionRequest{Revision: m.View().KV.Rev()})
	for done := false; !done; {
		_, err := m.IndexStep(100, false)
		require.NoError(t, err)
		_, done, err = m.CompactStep(100)
		require.NoError(t, err)
	}
	for got.Postponed != nil {
		require.NoError(t, got.ReadNext(records))
	}
	require.Positive(t, got.Loaded)
	require.Equal(t, want, got)
}

func TestManyPostponedListsAreOmitted(t *testing.T) {
	m, txn := withEvictedKeys(t), &pb.TxnRequest{Success: []*pb.RequestOp{putOp("x")}}
	for range minAnswerBytes/mvcc.ListBytes(1000) + 1 {
		txn.Success = append(txn.Success,
			rangeOp(&pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("b"), KeysOnly: true}))
	}
	r := applyBody(t, m, wire.KindTxn, mustMarshal(t, txn), true)
	records := m.Engine().View()
	defer records.Release()
	for r.Postponed != nil {
		require.NoError(t, r.ReadNext(records))
	}
	require.True(t, r.Omitted)
}

func TestOnlyLongReadsKeepTheIndex(t *testing.T) {
	m := withEvictedKeys(t)
	byMod, descend := pb.RangeRequest_MOD, pb.RangeRequest_DESCEND
	for _, c := range []struct {
		q    *pb.RangeRequest
		long bool
	}{
		{&pb.RangeRequest{}, true},
		{&pb.RangeRequest{CountOnly: true}, false},
		{&pb.RangeRequest{CountOnly: true, Revision: 5}, true},
		{&pb.RangeRequest{Limit: 10}, false},
		{&pb.RangeRequest{Limit: 10, SortOrder: descend}, false},
		{&pb.RangeRequest{Limit: 100}, true},
		{&pb.RangeRequest{Limit: 1, SortTarget: byMod, SortOrder: descend}, true},
		{&pb.RangeRequest{Limit: 1, MinModRevision: 900}, true},
	} {
		c.q.Key, c.q.RangeEnd = []byte("a"), []byte("b")
		body := mustMarshal(t, &pb.TxnRequest{Success: []*pb.RequestOp{rangeOp(c.q)}})
		p := applyBody(t, m, wire.KindTxn, body, true).Postponed
		require.Equal(t, c.long, p != nil && p.KeepsIndex(), c.q)
	}
}

// A batch ends when its txns keep much. No answer is omitted because of other txns.
func TestPostponedReadsKeepBoundedMemory(t *testing.T) {
	const most = minAnswerBytes / keptPerRead
	m, eff := withEvictedKeys(t), Effects{Postpone: true}
	all := []*pb.RequestOp{rangeOp(&pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("b")})}
	var entries []*raftpb.Entry
	for i, reads := range []int{most + 1, most - 1, 2, 1} {
		c := &wire.Command{ID: 1, Kind: wire.KindTxn,
			Body: mustMarshal(t, &pb.TxnRequest{Success: slices.Repeat(all, reads)})}
		entries = append(entries, &raftpb.Entry{Index: new(m.Applied() + uint64(1+i)),
			Term: new(uint64(1)), Data: wire.AppendCommand(nil, c)})
	}
	n, err := m.ApplyPart(entries, &eff)
	require.NoError(t, err)
	require.Equal(t, 2, n)
	require.NoError(t, m.Apply(entries[n:], &eff))
	for i, omitted := range []bool{true, false, false, false} {
		require.Equal(t, omitted, eff.Results[i].Omitted, i)
		require.Equal(t, omitted, eff.Results[i].Postponed == nil, i)
	}
}

// Members must remember the same outcome, whether they postpone the answer or not.
func TestRepeatOfAPostponedAnswer(t *testing.T) {
	for _, postpone := range []bool{false, true} {
		m := withEvictedKeys(t)
		applyBody(t, m, wire.KindRange, StartRequests(m.View().Cluster), false)
		applyOne(t, m, wire.KindPut, putOf("first", 0))
		id := requestid.ID{Client: 1, Number: 1, Since: m.View().KV.Rev()}
		body := id.Append(mustMarshal(t,
			&pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("b"), PrevKv: true}))
		first := applyBody(t, m, wire.KindDeleteRange, body, postpone)
		require.Equal(t, postpone, first.Postponed != nil)
		again := applyBody(t, m, wire.KindV2, RepeatBody(wire.KindDeleteRange, body), postpone)
		require.Equal(t, wire.ErrAnswerLost, again.Err)
	}
}
