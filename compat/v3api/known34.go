package v3api

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
)

// forget34 removes from a response the fields that version 3.4 does not have, and those that only
// 3.4 has.
func forget34(_, resp proto.Message) {
	switch r := resp.(type) {
	case *pb.HashKVResponse:
		r.HashRevision = 0
	case *pb.AlarmResponse:
		r.Header = nil
	case *pb.StatusResponse:
		r.Version, r.StorageVersion, r.DbSizeQuota, r.DowngradeInfo = "", "", 0, nil
	}
}

// differencesTo34 lists the differences between version 3.4 and the one that cairn follows.
var differencesTo34 = append([]known{
	{
		name:   "hash-of-compacted",
		reason: "3.4 keeps no hashes of compactions, and its hash after a compaction depends on how far that is.",
		match: func(d *difference) bool {
			if d.op.method != hashKV {
				return false
			}
			b, _ := d.cairn.msg.(*pb.HashKVResponse)
			return b != nil && (d.etcd.err != nil && d.etcd.err.Code() == codes.OutOfRange ||
				b.CompactRevision > 0)
		},
	},
	txnErrorOrder,
}, knownDifferences...)

// refused reports whether the response is an error of an operation in a transaction.
func refused(a answer) bool {
	if a.err == nil {
		return false
	}
	switch a.err.Code() {
	case codes.NotFound, codes.InvalidArgument, codes.OutOfRange:
		return true
	}
	return false
}
