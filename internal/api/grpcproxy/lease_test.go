package grpcproxy

import (
	"log/slog"
	"net"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/test/testtime"
)

// leaseMember renews all leases but the one with the ID 13.
type leaseMember struct {
	pb.UnimplementedLeaseServer
	streams atomic.Int64
}

func (m *leaseMember) LeaseKeepAlive(st pb.Lease_LeaseKeepAliveServer) error {
	m.streams.Add(1)
	for {
		q, err := st.Recv()
		if err != nil {
			return err
		}
		if q.ID == 13 {
			return status.Error(codes.PermissionDenied, "etcdserver: permission denied")
		}
		if err := st.Send(&pb.LeaseKeepAliveResponse{ID: q.ID, TTL: 5}); err != nil {
			return err
		}
	}
}

func listen(t *testing.T, s interface {
	Serve(net.Listener) error
	Stop()
}) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

// start starts a proxy and connects to it.
func start(t *testing.T, cfg Config) (*Proxy, *grpc.ClientConn) {
	cfg.MaxSendBytes, cfg.MaxRecvBytes = 1<<20, 1<<20
	cfg.Metrics, cfg.Logger = NewMetrics(prometheus.NewRegistry()), slog.New(slog.DiscardHandler)
	cfg.Server.MaxMessageBytes, cfg.Server.MaxHeaderBytes = 4<<20, 32<<10
	cfg.Server.HandshakeTimeout = testtime.Patience
	p := New(cfg)
	conn, err := grpc.NewClient(listen(t, p.Server),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return p, conn
}

// All clients share the streams to the member: leases 1 and 17 have the same one. A request that
// the member refuses ends a stream. The others do not notice.
func TestSharedRenewals(t *testing.T) {
	member := &leaseMember{}
	s := grpc.NewServer()
	pb.RegisterLeaseServer(s, member)
	p, conn := start(t, Config{})
	ctx := testtime.Context(t)
	c := pb.NewLeaseClient(conn)
	_, err := c.LeaseGrant(ctx, &pb.LeaseGrantRequest{})
	require.Equal(t, codes.Unavailable, status.Code(err), "no member is known")
	require.NoError(t, p.SetEndpoints(listen(t, s)))

	open := func() pb.Lease_LeaseKeepAliveClient {
		st, err := c.LeaseKeepAlive(ctx)
		require.NoError(t, err)
		return st
	}
	renew := func(st pb.Lease_LeaseKeepAliveClient, ids ...int64) {
		for _, id := range ids {
			require.NoError(t, st.Send(&pb.LeaseKeepAliveRequest{ID: id}))
		}
		for _, id := range ids {
			r, err := st.Recv()
			require.NoError(t, err)
			require.Equal(t, id, r.ID)
		}
	}
	first, second, bad := open(), open(), open()
	renew(first, 1, 2, 3)
	renew(second, 17)
	require.EqualValues(t, 3, member.streams.Load())
	require.NoError(t, bad.Send(&pb.LeaseKeepAliveRequest{ID: 13}))
	renew(second, 29, 6, 7)
	_, err = bad.Recv()
	require.Equal(t, codes.PermissionDenied, status.Code(err))
	renew(first, 8)
	require.NoError(t, first.CloseSend())
	_, err = first.Recv()
	require.ErrorContains(t, err, "EOF")

	// The end of the proxy ends the streams of all clients.
	p.Shutdown(ctx)
	_, err = second.Recv()
	require.Equal(t, codes.Unavailable, status.Code(err))
}
