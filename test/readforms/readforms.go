// Package readforms has the two calls that read a range. They follow the same rules, so a test or a
// benchmark of reads runs once for each row of All.
package readforms

import (
	"context"
	"errors"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// Form is one way to read a range.
type Form struct {
	Name string // of the method
	Read func(context.Context, pb.KVClient, *pb.RangeRequest, ...grpc.CallOption) (
		*pb.RangeResponse, error)
}

// All has Range, and RangeStream, with which Kubernetes lists.
var All = []Form{{"Range", readAtOnce}, {"RangeStream", readChunks}}

func readAtOnce(ctx context.Context, kv pb.KVClient, q *pb.RangeRequest, opts ...grpc.CallOption) (
	*pb.RangeResponse, error) {
	return kv.Range(ctx, q, opts...)
}

func readChunks(ctx context.Context, kv pb.KVClient, q *pb.RangeRequest, opts ...grpc.CallOption) (
	*pb.RangeResponse, error) {
	stream, err := kv.RangeStream(ctx, q, opts...)
	if err != nil {
		return nil, err
	}
	whole := &pb.RangeResponse{}
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return whole, nil
		}
		if err != nil {
			return nil, err
		}
		chunk := r.GetRangeResponse()
		whole.Kvs = append(whole.Kvs, chunk.GetKvs()...)
		whole.Header, whole.More, whole.Count = chunk.GetHeader(), chunk.GetMore(), chunk.GetCount()
	}
}
