package grpcproxy

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/internal/wire/methods"
)

func TestANamespaceCoversEachMethodWithKeys(t *testing.T) {
	var unchanged []string
	for path, m := range methods.All() {
		refused := strings.HasPrefix(path, "/cairn.")
		if m.Permission == methods.Keys && requests[path] == nil && !refused {
			unchanged = append(unchanged, m.Name)
		}
	}
	// Watches have their own code, and the other requests name no key.
	require.ElementsMatch(t, []string{"Watch", "LeaseRevoke", "LeaseKeepAlive", "LeaseLeases"},
		unchanged)

	err := namespace("a/").toCluster("/etcdserverpb.KV/New", new(message), 100)
	require.Equal(t, codes.Unimplemented, status.Code(err))
}

func TestAReadOnlyProxyRefusesAnUnknownMethod(t *testing.T) {
	p, conn := start(t, Config{ReadOnly: true})
	require.NoError(t, p.SetEndpoints(listen(t, grpc.NewServer())))
	defer p.Shutdown(t.Context())

	err := conn.Invoke(t.Context(), "/etcdserverpb.KV/New", &emptypb.Empty{}, &emptypb.Empty{})
	require.ErrorIs(t, err, errReadOnly)
}
