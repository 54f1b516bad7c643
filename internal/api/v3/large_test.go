package v3

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	grpcmem "google.golang.org/grpc/mem"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (b *member) KV() mvcc.View { return b.View().KV }

// withLargeValues returns a member with 12 MiB of values in the keys from a to b. Answers share
// 16 MiB.
func withLargeValues(t *testing.T, budget int64) (*member, *service) {
	m, err := machine.Open(machine.Config{Keyspace: mvcc.Options{Memory: budget}}, mem.New())
	require.NoError(t, err)
	b := &member{machine: m}
	for i := range 24 {
		value := make([]byte, 512<<10)
		value[0] = byte(24 - i)
		b.must(t, wire.KindPut, &pb.PutRequest{Key: fmt.Append(nil, "a", i), Value: value})
	}
	s := newTestServer(t, b, nil).interceptor.service
	s.responses = budgetOf(16 << 20)
	return b, s
}

// queuedStream has one request. Like gRPC, it queues responses without waiting for the client.
type queuedStream struct {
	grpc.ServerStream
	codec
	ctx     context.Context
	request proto.Message
	queue   chan queued
}

func (s *queuedStream) Context() context.Context { return s.ctx }

func (s *queuedStream) RecvMsg(m any) error {
	if s.request == nil {
		return io.EOF
	}
	b, _ := proto.Marshal(s.request)
	s.request = nil
	return s.Adopt(b, m)
}

func (s *queuedStream) SendMsg(m any) error {
	out, err := s.Marshal(m)
	if out.Len() > 100 { // not the response that confirms a watcher
		s.queue <- queued{out, m.(*wire.Frame).Holder}
	}
	return err
}

type queued struct {
	grpcmem.BufferSlice
	wire.Holder
}

func TestLargeWatchResponsesShareMemory(t *testing.T) {
	synctest.Test(t, testLargeWatchResponsesShareMemory)
}

func testLargeWatchResponsesShareMemory(t *testing.T) {
	b, s := withLargeValues(t, 0)
	b.must(t, wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("b")})
	b.hub = watch.NewHub(b, b.KV().Rev(), 2)
	q := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("b"), PrevKv: true,
			StartRevision: b.KV().Rev()}}}
	queue := make(chan queued, 3)
	for range 3 {
		st := &queuedStream{codec: codec{s.cfg.Metrics}, ctx: t.Context(), request: q, queue: queue}
		go func() { _ = (&watchServer{s}).watch(st) }()
	}
	for range 3 {
		out := <-queue
		var r pb.WatchResponse
		require.NoError(t, proto.Unmarshal(out.Materialize(), &r))
		require.Equal(t, 24, len(r.Events))
		time.Sleep(100 * time.Millisecond)
		require.Zero(t, len(queue), "the other streams wait until this response is sent")
		out.Sent(out.Len(), true)
	}
	require.True(t, s.responses.free())
}

func TestStreamSortedByValueReservesMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, s := withLargeValues(t, 8<<20)
		queue := make(chan queued, 24)
		stream := func(ctx context.Context) error {
			return (&kvServer{s}).rangeStream(&queuedStream{codec: codec{s.cfg.Metrics}, ctx: ctx,
				queue: queue, request: &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("b"),
					SortTarget: pb.RangeRequest_VALUE, Serializable: true}})
		}
		others := s.responses.tryReserve(t.Context(), s.responses.Size)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		require.ErrorContains(t, stream(ctx), "deadline")
		others.Release()
		require.NoError(t, stream(t.Context()))
		require.True(t, s.responses.free())
		for n := 0; n < 24; {
			var r pb.RangeStreamResponse
			require.NoError(t, proto.Unmarshal((<-queue).Materialize(), &r))
			for _, kv := range r.RangeResponse.Kvs {
				n++
				require.EqualValues(t, n, kv.Value[0])
			}
		}
	})
}

// The reservation for a list of records is not enough for their response.
func TestReservationGrowsToTheResponse(t *testing.T) {
	s := &service{Member: newMember(t), responses: budgetOf(0)}
	ctx := t.Context()
	_, reserved, err := s.readView(ctx, 0, func(_ *machine.View, kv mvcc.View) (int64, error) {
		a := kv.Allowance()
		if a.Needed = 2 << 20; a.Needed > a.Bytes {
			return 0, mvcc.ErrAllowance
		}
		return 50 << 20, nil
	}, func() {})
	require.NoError(t, err)
	require.EqualValues(t, 50<<20, reserved.Held())
	reserved.Release()
	require.True(t, s.responses.free())
}

func TestTxnThatComparesTooManyValues(t *testing.T) {
	_, s := withLargeValues(t, 0)
	txn := func(target pb.Compare_CompareTarget, n int, then ...*pb.RequestOp) *pb.TxnRequest {
		c := &pb.Compare{Key: []byte("a"), RangeEnd: []byte("b"), Target: target}
		return &pb.TxnRequest{Compare: slices.Repeat([]*pb.Compare{c}, n), Success: then}
	}
	call := func(q *pb.TxnRequest) error {
		body, err := proto.Marshal(q)
		require.NoError(t, err)
		_, err = (&kvServer{s}).txn(t.Context(), body)
		return err
	}
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
		RequestPut: &pb.PutRequest{Key: []byte("x")}}}
	half := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{
		RequestTxn: txn(pb.Compare_VALUE, 11, put)}}
	require.NoError(t, call(txn(pb.Compare_VALUE, 21, put)))
	require.NoError(t, call(txn(pb.Compare_MOD, 22, put)))
	require.NoError(t, call(txn(pb.Compare_VALUE, 22)), "it only reads")
	require.ErrorContains(t, call(txn(pb.Compare_VALUE, 22, put)), "too many values")
	require.ErrorContains(t, call(txn(pb.Compare_VALUE, 11, half)), "too many values")
}

func TestTxnThatComparesTooManyKeys(t *testing.T) {
	b := newMember(t)
	for i := range 1000 {
		b.must(t, wire.KindPut, &pb.PutRequest{Key: fmt.Appendf(nil, "a%d", i)})
	}
	all := []wire.Compare{{Key: []byte("a"), End: []byte("b"), Target: wire.CompareMod}}
	nested := []wire.Op{{Txn: &wire.TxnRequest{Compare: slices.Repeat(all, 100)}}}
	forty := slices.Repeat(nested, 40)
	q := &wire.TxnRequest{Success: forty, Failure: forty}
	require.NoError(t, checkCompares(b.KV(), q))
	q.Compare = []wire.Compare{{Key: []byte("b"), End: []byte("a"), Target: wire.CompareValue}}
	require.NoError(t, checkCompares(b.KV(), q), "this range is empty")
	q.Compare = all
	require.ErrorContains(t, checkCompares(b.KV(), q), "too many keys")
}

func TestManyComparesOfSingleKeysCount(t *testing.T) {
	b, _ := withLargeValues(t, 0)
	one := []wire.Compare{{Key: []byte("a0"), Target: wire.CompareValue}}
	q := &wire.TxnRequest{Compare: slices.Repeat(one, 128)}
	require.Zero(t, comparedBytes(b.KV(), q))
	q.Compare = slices.Repeat(one, 129)
	require.Greater(t, comparedBytes(b.KV(), q), int64(129*512<<10))
}

func TestWatchThroughTheGatewayHasALowerLimit(t *testing.T) {
	b, s := withLargeValues(t, 0)
	b.must(t, wire.KindPut, &pb.PutRequest{Key: []byte("az"), Value: make([]byte, 5<<20)})
	b.must(t, wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("b")})
	b.hub = watch.NewHub(b, b.KV().Rev(), 2)
	q := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("b"), PrevKv: true,
			StartRevision: b.KV().Rev()}}}
	st := &queuedStream{codec: codec{s.cfg.Metrics}, request: q,
		ctx:   peer.NewContext(t.Context(), &peer.Peer{Addr: new(rpc.Caller)}),
		queue: make(chan queued, 1)}
	go func() { _ = (&watchServer{s}).watch(st) }()
	var r pb.WatchResponse
	require.NoError(t, proto.Unmarshal((<-st.queue).Materialize(), &r))
	require.Contains(t, r.CancelReason, "do not fit")
}
