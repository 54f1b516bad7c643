package client_test

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/wire/refusal"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/testtime"
)

// failing makes the first n calls of a method fail and counts all of them.
func failing(s *fakekv.Server, method string, n int32, err error) *atomic.Int32 {
	var count atomic.Int32
	s.Hook = func(_ context.Context, m string, _ any) error {
		if m == method && count.Add(1) <= n {
			return err
		}
		return nil
	}
	return &count
}

func TestACutReadIsRepeatedOnlyTwice(t *testing.T) {
	s, c := start(t, func(cfg *client.Config) { cfg.BackoffWaitBetween = time.Millisecond })
	count := failing(s, "KV/Range", 10, status.Error(codes.Internal, "unexpected EOF"))
	_, err := c.Get(timeout(t), "a")
	require.ErrorContains(t, err, "read too slowly")
	require.EqualValues(t, 3, count.Load())
}

func TestRetryRules(t *testing.T) {
	unavailable := status.Error(codes.Unavailable, "going away")
	get := func(ctx context.Context, c *client.Client) error {
		_, err := c.Get(ctx, "a")
		return err
	}
	put := func(ctx context.Context, c *client.Client) error {
		_, err := c.Put(ctx, "a", "1")
		return err
	}
	hurry := func(ctx context.Context, c *client.Client) error {
		return put(client.WithRequireLeader(ctx), c)
	}
	readTxn := func(ctx context.Context, c *client.Client) error {
		_, err := c.Txn(ctx).Then(client.OpGet("a"),
			client.OpTxn(nil, []client.Op{client.OpGet("b")}, nil)).Commit()
		return err
	}
	writeTxn := func(ctx context.Context, c *client.Client) error {
		_, err := c.Txn(ctx).Then(client.OpGet("a")).Else(client.OpPut("a", "1")).Commit()
		return err
	}
	for _, tc := range []struct {
		name, method string
		call         func(context.Context, *client.Client) error
		err          error
		attempts     int32
		want         error
	}{
		{"a read", "KV/Range", get, unavailable, 3, nil},
		{"a read that is cut", "KV/Range", get, status.Error(codes.Internal, "unexpected EOF"), 3,
			nil},
		{"a read without leader", "KV/Range", get, rpctypes.ErrGRPCNoLeader, 3, nil},
		{"a read with a semantic error", "KV/Range", get, rpctypes.ErrGRPCCompacted, 1,
			rpctypes.ErrCompacted},
		{"a write of unknown outcome", "KV/Put", put, unavailable, 1, unavailable},
		{"a write that timed out on the server", "KV/Put", put, rpctypes.ErrGRPCTimeout, 1,
			rpctypes.ErrTimeout},
		{"a write refused for want of a leader", "KV/Put", put, rpctypes.ErrGRPCNoLeader, 3, nil},
		{"a write that requires a leader", "KV/Put", hurry, rpctypes.ErrGRPCNoLeader, 1,
			rpctypes.ErrNoLeader},
		{"a write that an etcd has dropped", "KV/Put", put,
			status.Error(codes.Unknown, "raft proposal dropped"), 3, nil},
		{"a write refused for load", "KV/Put", put, rpctypes.ErrGRPCRequestTooManyRequests, 1,
			rpctypes.ErrTooManyRequests},
		{"a read-only txn", "KV/Txn", readTxn, unavailable, 3, nil},
		{"a txn that may write", "KV/Txn", writeTxn, unavailable, 1, unavailable},
		{"a learner alone", "KV/Put", put, rpctypes.ErrGRPCNotSupportedForLearner, 1,
			errors.New("etcdserver: rpc not supported for learner")},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s, c := start(t, func(cfg *client.Config) { cfg.BackoffWaitBetween = time.Millisecond })
			count := failing(s, tc.method, 2, tc.err)
			err := tc.call(timeout(t), c)
			if tc.want == nil {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tc.want.Error())
			}
			require.Equal(t, tc.attempts, count.Load())
		})
	}
}

func TestAttemptsAreBounded(t *testing.T) {
	s, c := start(t, func(cfg *client.Config) {
		cfg.BackoffWaitBetween, cfg.MaxUnaryRetries = time.Microsecond, 7
	})
	count := failing(s, "KV/Range", 1000, rpctypes.ErrGRPCNoLeader)
	_, err := c.Get(timeout(t), "a")
	require.Equal(t, rpctypes.ErrNoLeader, err)
	require.EqualValues(t, 7, count.Load())
}

func TestNoCallIsRepeatedAfterClose(t *testing.T) {
	attempts := 0
	count := func(
		ctx context.Context, method string, req, reply any, cc *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		attempts++
		return invoke(ctx, method, req, reply, cc, opts...)
	}
	_, c := start(t, func(cfg *client.Config) {
		cfg.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(count)}
	})
	require.NoError(t, c.Close())
	_, err := c.Get(timeout(t), "a")
	require.Error(t, err)
	require.Equal(t, 1, attempts)
}

func TestALearnerIsLeftForAnotherEndpoint(t *testing.T) {
	learner, voter := fakekv.Start(t), fakekv.Start(t)
	learner.Hook = func(context.Context, string, any) error {
		return rpctypes.ErrGRPCNotSupportedForLearner
	}
	c := dial(t, learner, func(cfg *client.Config) {
		cfg.Endpoints = append(cfg.Endpoints, voter.Addr)
	})
	for range 6 {
		_, err := c.Put(timeout(t), "a", "1")
		require.NoError(t, err)
	}
	require.EqualValues(t, 7, voter.Rev())
}

func TestAStartingMemberIsLeftForAnotherEndpoint(t *testing.T) {
	a, b := fakekv.Start(t), fakekv.Start(t)
	starting := status.Error(codes.Unavailable, refusal.StartingPrefix+"no leader")
	calls := failing(a, "KV/Put", 1, starting)
	b.Hook = a.Hook // the member that gets the first call refuses it
	c := dial(t, a, func(cfg *client.Config) { cfg.Endpoints = append(cfg.Endpoints, b.Addr) })

	_, err := c.Put(timeout(t), "a", "1")
	require.NoError(t, err)
	require.EqualValues(t, 2, calls.Load())
}

func TestTheContextEndsACallWithItsOwnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := client.New(client.Config{Endpoints: []string{ports.Free(t)}})
		require.NoError(t, err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(context.Background(), 150*time.Millisecond)
		_, err = c.Get(ctx, "a")
		cancel()
		require.Equal(t, context.DeadlineExceeded, err)
		require.Contains(t, c.TransportError(), "connection refused")
	})
}

func TestARefusedTokenIsRenewedOnceForAll(t *testing.T) {
	s := fakekv.Start(t)
	s.EnableAuth()
	s.SetUser("u", "p")
	s.Hook = func(_ context.Context, m string, _ any) error {
		if calls := s.Calls(m); m == "KV/Range" &&
			calls[len(calls)-1].MD.Get("token")[0] == "token-1" {
			return rpctypes.ErrGRPCInvalidAuthToken
		}
		return nil
	}
	c := dial(t, s, func(cfg *client.Config) { cfg.Username, cfg.Password = "u", "p" })
	errs := make(chan error)
	for range 8 {
		go func() { _, err := c.Get(timeout(t), "a"); errs <- err }()
	}
	for range 8 {
		require.NoError(t, <-errs)
	}
	require.Len(t, s.Calls("Auth/Authenticate"), 2)
}

func TestAuthenticationInNew(t *testing.T) {
	s := fakekv.Start(t)
	s.EnableAuth()
	s.SetUser("u", "p")
	_, err := client.New(client.Config{Endpoints: []string{s.Addr}, Username: "u",
		Password: "wrong"})
	require.Equal(t, rpctypes.ErrAuthFailed, err)

	off := fakekv.Start(t)
	c := dial(t, off, func(cfg *client.Config) { cfg.Username, cfg.Password = "u", "p" })
	_, err = c.Get(timeout(t), "a")
	require.NoError(t, err, "credentials do no harm on a server without auth")
	require.Empty(t, off.Calls("KV/Range")[0].MD.Get("token"))

	c = dial(t, off, func(cfg *client.Config) { cfg.Token = "mine" })
	_, err = c.Get(timeout(t), "a")
	require.NoError(t, err)
	require.Equal(t, []string{"mine"}, off.Calls("KV/Range")[1].MD.Get("token"))

	c = dial(t, off, func(cfg *client.Config) { cfg.Username = "u" })
	_, err = c.Get(timeout(t), "a")
	require.NoError(t, err, "without a password the client does not log in")
	require.Len(t, off.Calls("Auth/Authenticate"), 1)
}

func TestConfigErrors(t *testing.T) {
	for _, tc := range []struct {
		cfg  client.Config
		want error
	}{
		{client.Config{}, client.ErrNoAvailableEndpoints},
		{client.Config{Endpoints: []string{"a:1"}, Token: "t", Username: "u"},
			client.ErrMutuallyExclusiveCfg},
		{client.Config{Endpoints: []string{"http://a:1", "https://b:1"}}, client.ErrMixedEndpoints},
	} {
		_, err := client.New(tc.cfg)
		require.ErrorIs(t, err, tc.want)
	}
	_, err := client.New(client.Config{Endpoints: []string{"a:1"}, MaxCallRecvMsgSize: 1,
		MaxCallSendMsgSize: 2})
	require.Error(t, err)
}

func TestRejectOldCluster(t *testing.T) {
	s := fakekv.Start(t)
	st, err := s.Status(context.Background(), nil)
	require.NoError(t, err)
	st.Version = "3.5.9"
	s.StatusResponse = st
	_, err = client.New(client.Config{Endpoints: []string{s.Addr}, RejectOldCluster: true})
	require.ErrorIs(t, err, client.ErrOldCluster)
}

func TestSnapshotReadsToTheEndOrSaysWhyNot(t *testing.T) {
	s, c := start(t)
	s.Blob, s.BlobVersion = make([]byte, 2000), "3.7.0"
	s.Blob[1999] = 9
	failing(s, "Maintenance/Snapshot", 2, rpctypes.ErrGRPCNoLeader)
	resp, err := c.SnapshotWithVersion(timeout(t))
	require.NoError(t, err)
	require.Equal(t, "3.7.0", resp.Version)
	require.EqualValues(t, 2000, resp.Size)
	got, err := io.ReadAll(resp.Snapshot)
	require.NoError(t, err)
	require.Equal(t, s.Blob, got)
	require.NoError(t, resp.Snapshot.Close())

	s.Blob = make([]byte, 64<<20) // more than the HTTP/2 windows hold, so Stop interrupts it
	resp, err = c.SnapshotWithVersion(timeout(t))
	require.NoError(t, err)
	s.Stop()
	_, err = io.ReadAll(resp.Snapshot)
	require.Error(t, err)
}

func TestCallsGoToAllEndpointsAndNotToARemovedOne(t *testing.T) {
	first, c := start(t)
	second, _ := start(t)
	atFirst, atSecond := failing(first, "KV/Put", 0, nil), failing(second, "KV/Put", 0, nil)
	put := func() {
		_, err := c.Put(timeout(t), "a", "1")
		require.NoError(t, err)
	}
	c.SetEndpoints(first.Addr, second.Addr)
	testtime.Until(t, "calls at both servers", func() bool {
		atFirst.Store(0)
		atSecond.Store(0)
		put()
		put()
		return atFirst.Load() == 1 && atSecond.Load() == 1
	})

	c.SetEndpoints(second.Addr)
	for range 4 {
		put()
	}
	require.EqualValues(t, 1, atFirst.Load())
	require.EqualValues(t, 5, atSecond.Load())
}
