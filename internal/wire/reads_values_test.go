package wire

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// FuzzReadsValues checks that no read is missed. An operation that is replaced may count.
func FuzzReadsValues(f *testing.F) {
	put := func(keeps bool) []*pb.RequestOp {
		q := &pb.PutRequest{Key: []byte("k"), IgnoreValue: keeps}
		return []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: q}}}
	}
	byValue := &pb.TxnRequest{Compare: []*pb.Compare{{Target: pb.Compare_VALUE}}}
	nested := []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: byValue}}}
	plain := &pb.TxnRequest{Compare: []*pb.Compare{{Target: pb.Compare_MOD}}, Success: put(false)}
	for _, txn := range []*pb.TxnRequest{plain, byValue, {Failure: put(true)}, {Success: nested}} {
		body, err := proto.Marshal(txn)
		require.NoError(f, err)
		require.Equal(f, txn != plain, SeemsToReadValues(KindTxn, body))
		decoded, _ := ParseTxn(body)
		require.Equal(f, txn != plain, decoded.ReadsValues())
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		SeemsToReadValues(KindTxn, body)
		if txn, ok := ParseTxn(body); ok && txn.ReadsValues() {
			all := len(body)
			require.True(t, txnReadsValues(body, &all))
		}
	})
}
