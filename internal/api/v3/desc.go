package v3

import (
	"context"
	"path"
	"slices"
	"sync"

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

// handler is a rawHandler or a writeHandler.
type handler interface {
	unary(ctx context.Context, req any) (any, error)
}

// unary describes a method for one server. pick is called once, at the first call.
func unary[H handler](method string, pick func(srv any) H) grpc.MethodDesc {
	var once sync.Once
	var handler grpc.UnaryHandler
	info := &grpc.UnaryServerInfo{FullMethod: method}
	return grpc.MethodDesc{
		MethodName: path.Base(method),
		Handler: func(srv any, ctx context.Context, dec func(any) error,
			icpt grpc.UnaryServerInterceptor) (any, error) {
			once.Do(func() { info.Server, handler = srv, pick(srv).unary })
			req := new(raw)
			if err := dec(req); err != nil {
				return nil, err
			}
			return icpt(ctx, req, info, handler)
		},
	}
}

// replace returns the methods with some of them replaced. It compares names.
func replace(methods []grpc.MethodDesc, with ...grpc.MethodDesc) []grpc.MethodDesc {
	methods = slices.Clone(methods)
	for _, w := range with {
		i := slices.IndexFunc(methods, func(m grpc.MethodDesc) bool {
			return m.MethodName == w.MethodName
		})
		if i < 0 {
			panic("v3: the service has no method " + w.MethodName)
		}
		methods[i] = w
	}
	return methods
}

func kvDesc() *grpc.ServiceDesc {
	d := pb.KV_ServiceDesc
	d.HandlerType = (*any)(nil)
	d.Methods = replace(
		d.Methods,
		unary(pb.KV_Range_FullMethodName, func(s any) rawHandler {
			return s.(*kvServer).rangeKeys
		}),
		unary(pb.KV_Put_FullMethodName, func(s any) writeHandler { return s.(*kvServer).put }),
		unary(pb.KV_DeleteRange_FullMethodName, func(s any) writeHandler {
			return s.(*kvServer).deleteRange
		}),
		unary(pb.KV_Txn_FullMethodName, func(s any) writeHandler { return s.(*kvServer).txn }),
		unary(pb.KV_Compact_FullMethodName, func(s any) rawHandler {
			return s.(*kvServer).compact
		}),
	)
	d.Streams = []grpc.StreamDesc{
		{
			StreamName:    "RangeStream",
			ServerStreams: true,
			Handler: func(s any, st grpc.ServerStream) error {
				return s.(*kvServer).rangeStream(st)
			},
		},
	}
	return &d
}

func leaseDesc() *grpc.ServiceDesc {
	d := pb.Lease_ServiceDesc
	d.Streams = []grpc.StreamDesc{
		{StreamName: "LeaseKeepAlive", ServerStreams: true, ClientStreams: true,
			Handler: func(s any, st grpc.ServerStream) error {
				return s.(*leaseServer).keepAlive(st)
			}},
	}
	return &d
}

func watchDesc() *grpc.ServiceDesc {
	d := pb.Watch_ServiceDesc
	d.HandlerType = (*any)(nil)
	d.Streams = []grpc.StreamDesc{
		{StreamName: "Watch", ServerStreams: true, ClientStreams: true,
			Handler: func(s any, st grpc.ServerStream) error { return s.(*watchServer).watch(st) }},
	}
	return &d
}
