package v3api

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// yardstick says how an earlier etcd differs from cairn. docs/spec/differences.md lists it, too.
type yardstick struct {
	settings settings
	forget   func(req, resp proto.Message)
}

var yardsticks = map[string]yardstick{
	"3.5": {settings{before37: true, before36: true}, forget35},
	"3.6": {settings{before37: true}, forget36},
}

var differencesBefore37 = append([]known{txnErrorOrder}, knownDifferences...)

var txnErrorOrder = known{
	name:   "txn-error-order",
	reason: "If several operations of a txn are invalid, 3.4 to 3.6 name another one.",
	match: func(d *difference) bool {
		return d.op.method == txn && refused(d.etcd) && refused(d.cairn)
	},
}

func forget36(_, resp proto.Message) {
	if r, ok := resp.(*pb.StatusResponse); ok {
		r.Version, r.StorageVersion = "", ""
	}
}

// forget35 also removes the fields that 3.6 has added.
func forget35(req, resp proto.Message) {
	forget36(req, resp)
	switch r := resp.(type) {
	case *pb.HashKVResponse:
		r.HashRevision = 0
	case *pb.StatusResponse:
		r.DbSizeQuota, r.DowngradeInfo = 0, nil
	}
}
