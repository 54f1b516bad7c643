package v3

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestWaitingForALockHoldsNoSharedMemory: requests for locks may have long names, and may wait for
// any time. They hold none of the memory that other requests need, and their own memory has a
// limit.
func TestWaitingForALockHoldsNoSharedMemory(t *testing.T) {
	s := newTestServer(t, newMember(t), nil)
	shared := &s.Memory().Requests
	const size, maxLockBytes = 1 << 20, 32 << 20
	req := &raw{
		protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType),
			strings.Repeat("n", size)),
	}
	call := func(method string, handler grpc.UnaryHandler) error {
		_, err := s.interceptor.unary(t.Context(), req, &grpc.UnaryServerInfo{FullMethod: method},
			handler)
		return err
	}
	waiting := 0
	var wait grpc.UnaryHandler
	wait = func(context.Context, any) (any, error) { // the next call begins while this one waits
		require.Zero(t, shared.Stats().Bytes)
		waiting++
		method := access.LockMethod
		if waiting%2 == 0 {
			method = access.CampaignMethod
		}
		return nil, call(method, wait)
	}
	require.Equal(t, wire.OverloadLockMemory, call(access.LockMethod, wait))
	require.Equal(t, maxLockBytes/size-1, waiting) // a request is a little larger than its name
	require.NoError(t, call(access.UnlockMethod, func(context.Context, any) (any, error) {
		require.EqualValues(t, len(req.b), shared.Stats().Bytes)
		return nil, nil
	}))
	waiting = 0
	require.Equal(t, wire.OverloadLockMemory, call(access.LockMethod, wait), "calls that have ended hold no memory")
	require.Equal(t, maxLockBytes/size-1, waiting)
}
