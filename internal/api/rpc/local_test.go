package rpc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

// The tests of package gateway cover the streams of Local.
func TestLocalCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(Config{Codec: encoding.GetCodecV2("proto"), MaxMessageBytes: 10})
		pool := &s.Memory().Responses
		s.RegisterService(&grpc.ServiceDesc{ServiceName: "t", Methods: []grpc.MethodDesc{{
			MethodName: "Slow", Handler: func(_ any, ctx context.Context, decode func(any) error,
				_ grpc.UnaryServerInterceptor) (any, error) {
				g, m := pool.NewGrant("", nil), new(wrapperspb.StringValue)
				g.Ask(1, memory.Ordinary, nil)
				OwnerOf(ctx).Own(g)
				time.Sleep(time.Minute)
				return m, decode(m)
			}}}}, nil)
		call := func(ctx context.Context, path, text string) codes.Code {
			caller, response := new(Caller), new(wrapperspb.StringValue)
			defer caller.End()
			err := Local{s}.Invoke(WithCaller(ctx, caller), path, wrapperspb.String(text), response)
			require.Equal(t, err == nil, response.Value == text)
			return status.Code(err)
		}
		require.Equal(t, codes.OK, call(t.Context(), "/t/Slow", "a"))
		require.Equal(t, codes.ResourceExhausted, call(t.Context(), "/t/Slow", pattern(9)))
		require.Equal(t, codes.Unimplemented, call(t.Context(), "/t/None", "a"))
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		require.Equal(t, codes.OK, call(ctx, "/t/Slow", "a"))
		require.Equal(t, codes.DeadlineExceeded, call(ctx, "/t/Slow", "a"))
		require.EqualValues(t, 1, pool.Stats().Bytes, "the late handler still has its memory")
		s.GracefulStop()
		require.Zero(t, pool.Stats().Bytes)
		require.Equal(t, codes.Unavailable, call(t.Context(), "/t/Slow", "a"))
	})
}
