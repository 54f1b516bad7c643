package grpcproxy

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

const ns = namespace("ns/")

func encoded(t testing.TB, m proto.Message) *message {
	b, err := proto.Marshal(m)
	require.NoError(t, err)
	return &message{mem.BufferSlice{mem.SliceBuffer(b)}}
}

func TestRangeEnds(t *testing.T) {
	for end, want := range map[string]string{"": "", "b": "ns/b", "\x00": "ns0"} {
		require.Equal(t, want, ns.end(end))
	}
	require.Equal(t, "\x00", namespace("\xff").end("\x00"))
}

// prefixed is the namespace by another way: it changes the decoded request.
func prefixed(r *pb.TxnRequest) {
	add := func(key []byte) []byte {
		if len(key) == 0 {
			return key
		}
		return append([]byte(ns), key...)
	}
	end := func(end []byte) []byte {
		if string(end) == "\x00" {
			return []byte("ns0")
		}
		return add(end)
	}
	for _, c := range r.Compare {
		c.Key, c.RangeEnd = add(c.Key), end(c.RangeEnd)
	}
	for _, ops := range [][]*pb.RequestOp{r.Success, r.Failure} {
		for _, op := range ops {
			switch v := op.Request.(type) {
			case *pb.RequestOp_RequestRange:
				v.RequestRange.Key = add(v.RequestRange.Key)
				v.RequestRange.RangeEnd = end(v.RequestRange.RangeEnd)
			case *pb.RequestOp_RequestPut:
				v.RequestPut.Key = add(v.RequestPut.Key)
			case *pb.RequestOp_RequestDeleteRange:
				v.RequestDeleteRange.Key = add(v.RequestDeleteRange.Key)
				v.RequestDeleteRange.RangeEnd = end(v.RequestDeleteRange.RangeEnd)
			case *pb.RequestOp_RequestTxn:
				prefixed(v.RequestTxn)
			}
		}
	}
}

func FuzzNamespace(f *testing.F) {
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
		RequestPut: &pb.PutRequest{Key: []byte("k"), Value: []byte("v")}}}
	read := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{
		RequestRange: &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte{0}, Limit: 1}}}
	remove := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{
		RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("b")}}}
	txn := &pb.TxnRequest{Compare: []*pb.Compare{{Key: []byte("c"), RangeEnd: []byte("d")}, {}},
		Success: []*pb.RequestOp{put, read}, Failure: []*pb.RequestOp{remove, {}}}
	nested := &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn}}}}
	for _, m := range []proto.Message{txn, nested, &pb.TxnRequest{}} {
		f.Add(encoded(f, m).data.Materialize())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var want, got pb.TxnRequest
		valid := proto.Unmarshal(b, &want) == nil
		m := &message{mem.BufferSlice{mem.SliceBuffer(b)}}
		err := ns.toCluster(pb.KV_Txn_FullMethodName, m, 1<<20)
		if !valid || err != nil {
			return // the member refuses it, or the proxy does
		}
		require.NoError(t, proto.Unmarshal(m.data.Materialize(), &got))
		prefixed(&want)
		require.True(t, proto.Equal(&want, &got), "%v\n%v", &want, &got)
	})
}

func TestResponsesWithoutNamespace(t *testing.T) {
	ttl := encoded(t, &pb.LeaseTimeToLiveResponse{ID: 1,
		Keys: [][]byte{[]byte("ns/a"), []byte("other")}})
	require.NoError(t, ns.toClient(pb.Lease_LeaseTimeToLive_FullMethodName, ttl))
	var got pb.LeaseTimeToLiveResponse
	require.NoError(t, proto.Unmarshal(ttl.data.Materialize(), &got))
	require.Equal(t, [][]byte{[]byte("a")}, got.Keys)
	require.EqualValues(t, 1, got.ID)

	chunk := encoded(t, &pb.RangeStreamResponse{RangeResponse: &pb.RangeResponse{
		Kvs: []*mvccpb.KeyValue{{Key: []byte("ns/a")}}}})
	require.NoError(t, ns.toClient(pb.KV_RangeStream_FullMethodName, chunk))
	var part pb.RangeStreamResponse
	require.NoError(t, proto.Unmarshal(chunk.data.Materialize(), &part))
	require.Equal(t, "a", string(part.RangeResponse.Kvs[0].Key))
}

func TestRequestsThatAreRefused(t *testing.T) {
	large := encoded(t, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 100)})
	err := ns.toCluster(pb.KV_Put_FullMethodName, large, 100)
	require.Equal(t, codes.ResourceExhausted, status.Code(err))

	deep := &pb.TxnRequest{}
	for range maxDepth {
		deep = &pb.TxnRequest{Success: []*pb.RequestOp{
			{Request: &pb.RequestOp_RequestTxn{RequestTxn: deep}}}}
	}
	err = ns.toCluster(pb.KV_Txn_FullMethodName, encoded(t, deep), 1<<20)
	require.Equal(t, codes.InvalidArgument, status.Code(err))

	broken := &message{mem.BufferSlice{mem.SliceBuffer("\x0a\x05a")}}
	require.Error(t, ns.toCluster(pb.KV_Put_FullMethodName, broken, 100))
}

func TestFragments(t *testing.T) {
	r := &pb.WatchResponse{WatchId: 3}
	for range 5 {
		r.Events = append(r.Events, &mvccpb.Event{
			Kv: &mvccpb.KeyValue{Key: []byte(strings.Repeat("k", 40))}})
	}
	require.Len(t, fragments(r, 1000), 1)
	parts := fragments(r, 100)
	require.Len(t, parts, 3)
	events := 0
	for i, p := range parts {
		events += len(p.Events)
		require.Equal(t, i < 2, p.Fragment)
		require.EqualValues(t, 3, p.WatchId)
	}
	require.Equal(t, 5, events)
	require.Len(t, fragments(r, 1), 5, "an event is never divided")
}

// No method reaches keys outside of the namespace: the proxy changes the keys of its requests, or
// refuses it. A new method with keys needs a row in requests.
func TestNoMethodLeavesTheNamespace(t *testing.T) {
	without := map[string]bool{ // watches have code of their own; the others have no keys
		pb.Watch_Watch_FullMethodName:          true,
		pb.Lease_LeaseRevoke_FullMethodName:    true,
		pb.Lease_LeaseKeepAlive_FullMethodName: true,
		pb.Lease_LeaseLeases_FullMethodName:    true,
	}
	for method, e := range access.Methods {
		if e.Permission != access.Keys || without[method] {
			continue
		}
		err := ns.toCluster(method, encoded(t, &pb.PutRequest{}), 0)
		require.True(t, requests[method] != nil || status.Code(err) == codes.Unimplemented, method)
	}
	id := requestid.ID{Client: 1, Number: 2}
	put := &pb.PutRequest{Key: []byte("k")}
	put.ProtoReflect().SetUnknown(id.Append(nil))
	m := encoded(t, put)
	require.NoError(t, ns.toCluster(access.RepeatPutMethod, m, 0))
	got := &pb.PutRequest{}
	require.NoError(t, proto.Unmarshal(m.data.Materialize(), got))
	require.Equal(t, "ns/k", string(got.Key))
	sent, ok := requestid.Parse(got.ProtoReflect().GetUnknown())
	require.True(t, ok)
	require.Equal(t, id, sent)
}
