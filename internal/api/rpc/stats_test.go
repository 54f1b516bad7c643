package rpc

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
)

// tagger puts the method into the context, and notes the ends of calls.
type tagger struct {
	stats.Handler
	seen []any
}

func (h *tagger) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	return context.WithValue(ctx, h, info.FullMethodName)
}

func (h *tagger) HandleRPC(ctx context.Context, s stats.RPCStats) {
	if end, ok := s.(*stats.End); ok {
		h.seen = append(h.seen, ctx.Value(h), end.Error)
	}
}

func TestStats(t *testing.T) {
	h := &tagger{}
	c := Config{
		Unary: func(ctx context.Context, _ any, _ *grpc.UnaryServerInfo,
			_ grpc.UnaryHandler) (any, error) {
			return ctx.Value(h), nil
		},
		Stream: func(_ any, st grpc.ServerStream, _ *grpc.StreamServerInfo,
			_ grpc.StreamHandler) error {
			require.Equal(t, "b", st.Context().Value(h))
			return io.EOF
		},
	}.WithStats(h)
	got, err := c.Unary(t.Context(), nil, &grpc.UnaryServerInfo{FullMethod: "a"}, nil)
	require.NoError(t, err)
	require.Equal(t, "a", got)
	st := taggedStream{ctx: t.Context()}
	require.Equal(t, io.EOF, c.Stream(nil, st, &grpc.StreamServerInfo{FullMethod: "b"}, nil))
	require.Equal(t, []any{"a", nil, "b", io.EOF}, h.seen)
}
