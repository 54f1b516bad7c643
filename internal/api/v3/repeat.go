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
func repeatDesc() *grpc.ServiceDesc {
	again := func(h func(*kvServer) writeHandler) func(any) writeHandler {
		return func(s any) writeHandler {
			return func(ctx context.Context, body []byte) (any, error) {
				return h(s.(*kvServer))(context.WithValue(ctx, repeated{}, true), body)
			}
		}
	}
	return &grpc.ServiceDesc{
		ServiceName: requestid.Service,
		HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{
			unary(pb.KV_Put_FullMethodName, again(func(k *kvServer) writeHandler { return k.put })),
			unary(pb.KV_DeleteRange_FullMethodName, again(func(k *kvServer) writeHandler {
				return k.deleteRange
			})),
			unary(pb.KV_Txn_FullMethodName, again(func(k *kvServer) writeHandler { return k.txn })),
		},
	}
}

// repeated marks the context of a write that the client has sent before.
type repeated struct{}
