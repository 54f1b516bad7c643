package v3

import (
	"context"
	"path"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/wire"
)

// The generated service descriptions decode each request into a message. The methods that make up
// nearly all traffic have handlers of their own: they get the encoded request, and answer with a
// frame.

type rawHandler func(ctx context.Context, body []byte) (*wire.Frame, error)

// unary is the handler as a grpc.UnaryHandler.
func (h rawHandler) unary(ctx context.Context, req any) (any, error) {
	f, err := h(ctx, req.(*raw).b)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// unary describes a method whose handler is that of a rawHandler or of a writeHandler.
func unary(method string, handler grpc.UnaryHandler) grpc.MethodDesc {
	info := &grpc.UnaryServerInfo{FullMethod: method}
	return grpc.MethodDesc{
		MethodName: path.Base(method),
		Handler: func(_ any, ctx context.Context, dec func(any) error,
			icpt grpc.UnaryServerInterceptor) (any, error) {
			req := new(raw)
			if err := dec(req); err != nil {
				return nil, err
			}
			return icpt(ctx, req, info, handler)
		},
	}
}

// The kinds of streams. Each has many responses.
const (
	oneRequest   = false
	manyRequests = true
)

// withStream returns a service whose only stream has the given handler.
func withStream(of *grpc.ServiceDesc, name string, requests bool,
	serve func(grpc.ServerStream) error) *grpc.ServiceDesc {
	d := *of
	d.Streams = []grpc.StreamDesc{{StreamName: name, ServerStreams: true, ClientStreams: requests,
		Handler: func(_ any, st grpc.ServerStream) error { return serve(st) }}}
	return &d
}

// serviceOf describes a service that has no generated description.
func serviceOf(name string, methods ...grpc.MethodDesc) *grpc.ServiceDesc {
	return &grpc.ServiceDesc{ServiceName: name, Methods: methods}
}

func kvDesc(s *kvServer) *grpc.ServiceDesc {
	d := withStream(&pb.KV_ServiceDesc, "RangeStream", oneRequest, s.rangeStream)
	d.Methods = []grpc.MethodDesc{
		unary(pb.KV_Range_FullMethodName, rawHandler(s.rangeKeys).unary),
		unary(pb.KV_Put_FullMethodName, writeHandler(s.put).unary),
		unary(pb.KV_DeleteRange_FullMethodName, writeHandler(s.deleteRange).unary),
		unary(pb.KV_Txn_FullMethodName, writeHandler(s.txn).unary),
		unary(pb.KV_Compact_FullMethodName, rawHandler(s.compact).unary),
	}
	return d
}
