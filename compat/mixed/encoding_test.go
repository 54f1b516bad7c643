package mixed

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/types/known/emptypb"
)

// The protobuf library of etcd 3.6 reads unusual encodings in another way. A client of a cairn must
// not be able to stop such a member, or to give it other data.
func TestUnusualEncodingsSpareEtcd(t *testing.T) {
	x := start(t, oldEtcdProgram, cairnProgram, cairnProgram)
	const keyA, keyB, value, numberAsKey = "\x0a\x01a", "\x0a\x01b", "\x12\x01x", "\x08\x01"
	for _, c := range []struct{ method, body string }{
		{pb.KV_Put_FullMethodName, keyA + numberAsKey},
		{pb.KV_Txn_FullMethodName, "\x12\x07" + "\x12\x05" + keyA + numberAsKey},
		{pb.KV_Txn_FullMethodName, "\x12\x0d" + "\x12\x06" + keyA + value + "\x12\x03" + keyB},
		{pb.Lease_LeaseGrant_FullMethodName, "\x08\x7f" + keyA},
	} {
		request := &emptypb.Empty{}
		request.ProtoReflect().SetUnknown([]byte(c.body))
		check(t, x.conns[1].Invoke(x.ctx(), c.method, request, &emptypb.Empty{}))
	}
	x.agree()
	x.running()
}
