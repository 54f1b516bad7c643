package v3

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"
)

func TestEachHeaderOfAProxyKeepsAStream(t *testing.T) {
	for header, moves := range map[string]bool{
		"x-forwarded-for": false, "forwarded": false, "via": false, "x-request-id": true,
	} {
		ctx := metadata.NewIncomingContext(t.Context(),
			metadata.Pairs("client-api-version", "3.6", header, "1"))
		kind, _ := streamKindOf(ctx, pb.Watch_Watch_FullMethodName)
		require.Equal(t, moves, kind.resumes, header)
	}
}
