package grpcproxy

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
)

func TestMethodsWithManyResponses(t *testing.T) {
	member := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, st grpc.ServerStream) error {
		_ = st.SendMsg(&emptypb.Empty{})
		return st.SendMsg(&emptypb.Empty{})
	}))
	p, conn := start(t, Config{})
	require.NoError(t, p.SetEndpoints(listen(t, member)))
	defer p.Shutdown(t.Context())
	for _, method := range []string{inspectpb.Inspect_Events_FullMethodName,
		inspectpb.Inspect_Search_FullMethodName, access.ObserveMethod, access.HealthWatchMethod} {
		st, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true}, method)
		require.NoError(t, err)
		require.NoError(t, st.SendMsg(&emptypb.Empty{}))
		for _, want := range []error{nil, nil, io.EOF} {
			require.Equal(t, want, st.RecvMsg(&emptypb.Empty{}), method)
		}
	}
}
