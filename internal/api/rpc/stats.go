package rpc

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
)

// WithStats tells h the begin and the end of each call, which is enough for traces. It needs both
// interceptors, and no handler may return a Later.
func (c Config) WithStats(h stats.Handler) Config {
	report := func(ctx context.Context, method string, call func(context.Context) error) error {
		ctx, began := h.TagRPC(ctx, &stats.RPCTagInfo{FullMethodName: method}), time.Now()
		h.HandleRPC(ctx, &stats.Begin{BeginTime: began})
		err := call(ctx)
		h.HandleRPC(ctx, &stats.End{BeginTime: began, EndTime: time.Now(), Error: err})
		return err
	}
	unary, stream := c.Unary, c.Stream
	c.Unary = func(ctx context.Context, request any, info *grpc.UnaryServerInfo,
		next grpc.UnaryHandler) (response any, err error) {
		err = report(ctx, info.FullMethod, func(ctx context.Context) (err error) {
			response, err = unary(ctx, request, info, next)
			return err
		})
		return response, err
	}
	c.Stream = func(service any, st grpc.ServerStream, info *grpc.StreamServerInfo,
		next grpc.StreamHandler) error {
		return report(st.Context(), info.FullMethod, func(ctx context.Context) error {
			return stream(service, taggedStream{st, ctx}, info, next)
		})
	}
	return c
}

type taggedStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s taggedStream) Context() context.Context  { return s.ctx }
func (s taggedStream) Unwrap() grpc.ServerStream { return s.ServerStream }
