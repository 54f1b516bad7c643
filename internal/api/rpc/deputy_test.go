package rpc

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestADeputyCallsAsTheSenderOfItsRequest(t *testing.T) {
	s := NewServer(Config{Codec: encoding.GetCodecV2("proto"), MaxMessageBytes: 10})
	defer s.GracefulStop()
	s.RegisterService(&grpc.ServiceDesc{ServiceName: "t", Methods: []grpc.MethodDesc{{
		MethodName: "Who", Handler: func(_ any, ctx context.Context, decode func(any) error,
			_ grpc.UnaryServerInterceptor) (any, error) {
			from, _ := peer.FromContext(ctx)
			who := fmt.Sprint(from.Addr, metadata.ValueFromIncomingContext(ctx, "authorization"))
			return wrapperspb.String(who), decode(new(wrapperspb.StringValue))
		}}}}, nil)
	d := Deputy{Server: s, Request: &http.Request{RemoteAddr: "127.0.0.1:7",
		Header: http.Header{"Authorization": {"token"}}}}

	who := new(wrapperspb.StringValue)
	require.NoError(t, d.Invoke(t.Context(), "/t/Who", wrapperspb.String(""), who))
	require.Equal(t, "127.0.0.1:7 [token]", who.Value)
	d.MaxResponse = len(who.Value)
	err := d.Invoke(t.Context(), "/t/Who", wrapperspb.String(""), who)
	require.Equal(t, codes.ResourceExhausted, status.Code(err))
}
