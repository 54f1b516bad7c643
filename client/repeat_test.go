package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/requestid"
)

// If the outcome of a write is unknown, the client sends it again. Only a success, or the message
// that the write has taken effect, says more than the first error.
func TestWritesAreSentAgain(t *testing.T) {
	lost := status.Error(codes.Unavailable, "connection lost")
	noLeader := error(rpctypes.ErrGRPCNoLeader)
	put := func(ctx context.Context, c *client.Client) error {
		_, err := c.Put(ctx, "a", "1")
		return err
	}
	hurry := func(ctx context.Context, c *client.Client) error {
		return put(client.WithRequireLeader(ctx), c)
	}
	closed := func(ctx context.Context, c *client.Client) error {
		require.NoError(t, c.Close())
		return put(ctx, c)
	}
	const first, again = "/etcdserverpb.KV/Put", "/" + requestid.Service + "/Put"
	for _, tc := range []struct {
		name string
		call func(context.Context, *client.Client) error
		errs []error // of the attempts, the last one for all others, too
		want error
		sent []string
	}{
		{"carried out", put, []error{lost, lost, nil}, nil, []string{first, again, again}},
		{"refused at once", put, []error{rpctypes.ErrGRPCNoSpace}, rpctypes.ErrNoSpace,
			[]string{first}},
		{"refused later", put, []error{lost, rpctypes.ErrGRPCNoSpace}, lost,
			[]string{first, again}},
		{"refused for load", put, []error{lost, rpctypes.ErrGRPCRequestTooManyRequests}, lost,
			[]string{first, again}},
		{"no leader to the end", put, []error{lost, noLeader}, lost,
			[]string{first, again, again, again}},
		{"by an etcd", put, []error{lost, status.Error(codes.Unimplemented, "unknown service")},
			lost, []string{first, again}},
		{"answer lost", put, []error{lost, wire.ErrAnswerLost}, wire.ErrAnswerLost,
			[]string{first, again}},
		{"no effect", put, []error{lost, wire.ErrNoEffect, nil}, nil,
			[]string{first, again, first}},
		{"no effect, then refused", put, []error{lost, wire.ErrNoEffect, rpctypes.ErrGRPCNoSpace},
			rpctypes.ErrNoSpace, []string{first, again, first}},
		{"forgotten, but new", put, []error{wire.ErrForgotten, nil}, nil, []string{first, first}},
		{"forgotten", put, []error{lost, wire.ErrForgotten}, lost, []string{first, again}},
		{"no table", put, []error{lost, wire.ErrNoRepeats}, lost, []string{first, again}},
		{"requires a leader", hurry, []error{noLeader}, rpctypes.ErrNoLeader, []string{first}},
		{"requires a leader later", hurry, []error{lost, noLeader}, lost,
			[]string{first, again}},
		{"after Close", closed, []error{lost}, lost, []string{first}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var sent []string
			answer := func(_ context.Context, method string, _, _ any, _ *grpc.ClientConn,
				_ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
				sent = append(sent, method)
				return tc.errs[min(len(sent), len(tc.errs))-1]
			}
			_, c := start(t, func(cfg *client.Config) {
				cfg.BackoffWaitBetween, cfg.MaxUnaryRetries = time.Millisecond, 4
				cfg.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(answer)}
			})
			err := tc.call(timeout(t), c)
			if tc.want == nil {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tc.want.Error())
			}
			require.Equal(t, tc.sent, sent)
		})
	}
}

// The end of the caller's context is the error, although an attempt has failed before.
func TestTheContextEndsARepeat(t *testing.T) {
	ctx, cancel := context.WithCancel(timeout(t))
	answer := func(ctx context.Context, method string, _, _ any, _ *grpc.ClientConn,
		_ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
		if method == "/etcdserverpb.KV/Put" {
			return status.Error(codes.Unavailable, "connection lost")
		}
		cancel()
		return status.FromContextError(ctx.Err()).Err()
	}
	_, c := start(t, func(cfg *client.Config) {
		cfg.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(answer)}
	})
	_, err := c.Put(ctx, "a", "1")
	require.True(t, errors.Is(err, context.Canceled), "%v", err)
}

// While the members do not remember IDs, only one write pays for a second round trip.
func TestWritesWhileAMemberIsNew(t *testing.T) {
	var since []int64
	answer := func(_ context.Context, _ string, req, reply any, _ *grpc.ClientConn,
		_ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
		id, _ := requestid.Parse(req.(*pb.PutRequest).ProtoReflect().GetUnknown())
		if since = append(since, id.Since); id.Since != 0 {
			return wire.ErrNoRepeats
		}
		reply.(*pb.PutResponse).Header = &pb.ResponseHeader{Revision: 7}
		return nil
	}
	_, c := start(t, func(cfg *client.Config) {
		cfg.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(answer)}
	})
	for range 3 {
		_, err := c.Put(timeout(t), "a", "1")
		require.NoError(t, err)
	}
	require.Equal(t, []int64{0, 7, 0, 0}, since)
}
