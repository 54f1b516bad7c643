package client

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire/callstream"
)

// gRPC sends a nil operation as an empty one, which the server refuses.
func TestNilOperationIsShort(t *testing.T) {
	require.True(t, short([]*pb.RequestOp{nil}))
}

func TestAScanIsACallThatCanBeCanceled(t *testing.T) {
	read := func(end string) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{
			RequestRange: &pb.RangeRequest{RangeEnd: []byte(end), Limit: 1}}}
	}
	put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{}}
	scan := &pb.TxnRequest{Failure: []*pb.RequestOp{read("z")}}
	nested := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: scan}}
	for txn, want := range map[*pb.TxnRequest]uint8{
		scan:                               0,
		{Success: []*pb.RequestOp{nested}}: 0,
		{Compare: []*pb.Compare{{RangeEnd: []byte("z")}}}: 0,
		{Success: []*pb.RequestOp{read("")}}:              callstream.Txn,
		{Success: []*pb.RequestOp{put, read("z")}}:        callstream.Txn,
	} {
		require.Equal(t, want, streamMethod(pb.KV_Txn_FullMethodName, txn), txn)
	}
}

func TestNoCallWaitsBehindAnAbandonedOne(t *testing.T) {
	s, w := &callStream{wake: make(chan struct{}, 1)}, new(caller)
	id, err := s.begin(w, callstream.Put, new(pb.PutRequest), 0)
	require.NoError(t, err)
	require.True(t, s.leave(id, w))
	_, err = s.begin(w, callstream.Put, new(pb.PutRequest), 0)
	require.Equal(t, errNotBegun, err)
	s.deliver(callstream.Answer{ID: uint64(id)})
	_, err = s.begin(w, callstream.Put, new(pb.PutRequest), 0)
	require.NoError(t, err)
}
