package v3

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// repeatDesc describes the service with the writes of the service KV, and the same messages.
// Clients use it to send a write again that has a request ID. An etcd does not have the service, so
// it never carries out a write twice.
//
// Interceptors see the names of the methods of KV, so that all checks are the same.
func repeatDesc(s *kvServer) *grpc.ServiceDesc {
	again := func(method string, h writeHandler) grpc.MethodDesc {
		return unary(method, func(ctx context.Context, req any) (any, error) {
			return h.unary(context.WithValue(ctx, repeated{}, true), req)
		})
	}
	return serviceOf(requestid.Service,
		again(pb.KV_Put_FullMethodName, s.put),
		again(pb.KV_DeleteRange_FullMethodName, s.deleteRange),
		again(pb.KV_Txn_FullMethodName, s.txn))
}

// repeated marks the context of a write that the client has sent before.
type repeated struct{}
