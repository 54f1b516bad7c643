package v3api

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// forget37 removes the leases from each list without values. etcd 3.7 leaves them out, but cairn
// follows the earlier versions, because programs such as Vitess recognize a lock by its lease. The
// comparison with 3.4 checks these leases.
func forget37(req, resp proto.Message) {
	switch q := req.(type) {
	case *pb.RangeRequest:
		r, ok := resp.(*pb.RangeResponse)
		if ok && q.GetKeysOnly() {
			for _, kv := range r.GetKvs() {
				kv.Lease = 0
			}
		}
	case *pb.TxnRequest:
		r, _ := resp.(*pb.TxnResponse)
		ops := q.GetSuccess()
		if !r.GetSucceeded() {
			ops = q.GetFailure()
		}
		if len(ops) != len(r.GetResponses()) {
			return
		}
		for i, o := range ops {
			if nested := o.GetRequestTxn(); nested != nil {
				forget37(nested, r.Responses[i].GetResponseTxn())
			}
			forget37(o.GetRequestRange(), r.Responses[i].GetResponseRange())
		}
	}
}
