package client

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

func TestARefusalDoesNotHideAnAttemptThatMayHaveTakenEffect(t *testing.T) {
	refused := status.Error(codes.DeadlineExceeded, refusal.Prefix)
	require.Equal(t, rpctypes.ErrGRPCTimeout, callError(refused, rpctypes.ErrGRPCTimeout))
	require.Equal(t, refused, callError(refused, nil))
}
