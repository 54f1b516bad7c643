package wire

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

func decodedReadsValues(t *TxnRequest) bool {
	compares := func(c Compare) bool { return c.Target == CompareValue }
	return slices.ContainsFunc(t.Compare, compares) ||
		slices.ContainsFunc(slices.Concat(t.Success, t.Failure), func(op Op) bool {
			return (op.Put != nil && op.Put.IgnoreValue) ||
				(op.Txn != nil && decodedReadsValues(op.Txn))
		})
}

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
		require.Equal(f, txn != plain, ReadsValues(KindTxn, body))
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		reads := ReadsValues(KindTxn, body)
		if txn, ok := ParseTxn(body); ok && decodedReadsValues(txn) {
			require.True(t, reads)
		}
	})
}
