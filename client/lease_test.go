package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/testtime"
)

func renewal(
	t *testing.T, ch <-chan *client.LeaseKeepAliveResponse,
) *client.LeaseKeepAliveResponse {
	t.Helper()
	select {
	case r := <-ch:
		return r
	case <-time.After(testtime.Limit()):
		t.Fatal("expected a renewal or the end of the channel")
		return nil
	}
}

// revocable is a leaseServer with one lease that can be revoked. It counts its streams.
type revocable struct {
	leaseServer
	streams atomic.Int32
	revoked atomic.Int64 // the ID of the revoked lease
}

func (s *revocable) LeaseGrant(
	_ context.Context, q *pb.LeaseGrantRequest, _ ...grpc.CallOption,
) (*pb.LeaseGrantResponse, error) {
	return &pb.LeaseGrantResponse{ID: q.TTL, TTL: q.TTL}, nil
}

func (s *revocable) LeaseRevoke(
	_ context.Context, q *pb.LeaseRevokeRequest, _ ...grpc.CallOption,
) (*pb.LeaseRevokeResponse, error) {
	s.revoked.Store(q.ID)
	return &pb.LeaseRevokeResponse{}, nil
}

func (s *revocable) LeaseKeepAlive(
	ctx context.Context, _ ...grpc.CallOption,
) (pb.Lease_LeaseKeepAliveClient, error) {
	s.streams.Add(1)
	stream, err := s.leaseServer.LeaseKeepAlive(ctx)
	return revocableStream{stream, s}, err
}

type revocableStream struct {
	pb.Lease_LeaseKeepAliveClient
	server *revocable
}

func (s revocableStream) Recv() (*pb.LeaseKeepAliveResponse, error) {
	r, err := s.Lease_LeaseKeepAliveClient.Recv()
	if err == nil && r.ID == s.server.revoked.Load() {
		r.TTL = 0
	}
	return r, err
}

// The clock is simulated, so that a busy machine cannot let the lease expire.
func TestKeepAliveSharesAStreamAndEndsWithTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(revocable)
		l := client.NewLeaseFromLeaseClient(s, nil, time.Minute)
		defer l.Close()
		g, err := l.Grant(t.Context(), 1)
		require.NoError(t, err)
		require.EqualValues(t, 1, g.ID)
		a, err := l.KeepAlive(t.Context(), g.ID)
		require.NoError(t, err)
		b, err := l.KeepAlive(t.Context(), g.ID)
		require.NoError(t, err)
		for range 2 {
			require.EqualValues(t, 1, renewal(t, a).TTL)
			require.EqualValues(t, 1, renewal(t, b).TTL)
		}
		require.EqualValues(t, 1, s.streams.Load())
		_, err = l.Revoke(t.Context(), g.ID)
		require.NoError(t, err)
		revoked := time.Now()
		for renewal(t, a) != nil {
		}
		for renewal(t, b) != nil {
		}
		require.Less(t, time.Since(revoked), time.Second/2, "the next renewal ends the channels")
	})
}

func TestKeepAliveOfAnUnknownLeaseCloses(t *testing.T) {
	_, c := start(t)
	ch, err := c.KeepAlive(timeout(t), 7)
	require.NoError(t, err)
	require.Nil(t, renewal(t, ch))
	_, err = c.KeepAliveOnce(timeout(t), 7)
	require.Equal(t, rpctypes.ErrLeaseNotFound, err)
}

func TestKeepAliveStopsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := startInMemory(t)
		g, err := c.Grant(timeout(t), 9) // b may miss the first renewal, and wait for the next
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(timeout(t))
		a, _ := c.KeepAlive(ctx, g.ID)
		b, _ := c.KeepAlive(timeout(t), g.ID)
		renewal(t, a)
		renewal(t, b)
		cancel()
		for range len(a) {
			<-a
		}
		require.Nil(t, renewal(t, a))
		select {
		case r := <-b:
			require.NotNil(t, r, "the other listener continues")
		default:
		}
	})
}

func TestKeepAliveSurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := startInMemory(t)
		g, err := c.Grant(timeout(t), 30)
		require.NoError(t, err)
		ch, err := c.KeepAlive(timeout(t), g.ID)
		require.NoError(t, err)
		require.NotNil(t, renewal(t, ch))
		s.Stop()
		s.Restart(t)
		require.NotNil(t, renewal(t, ch), "a new stream renews at once")
	})
}

func TestKeepAliveGivesUpAfterATTLWithoutAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := startInMemory(t)
		g, err := c.Grant(timeout(t), 1)
		require.NoError(t, err)
		ch, err := c.KeepAlive(timeout(t), g.ID)
		require.NoError(t, err)
		require.NotNil(t, renewal(t, ch))
		s.Stop()
		began := time.Now()
		for renewal(t, ch) != nil {
		}
		require.Less(t, time.Since(began), 5*time.Second)
	})
}

func TestKeepAliveAfterClose(t *testing.T) {
	_, c := start(t)
	ch, err := c.KeepAlive(context.Background(), 7)
	require.NoError(t, err)
	require.NoError(t, c.Lease.Close())
	for renewal(t, ch) != nil {
	}
	ch, err = c.KeepAlive(context.Background(), 7)
	require.ErrorAs(t, err, &client.ErrKeepAliveHalted{})
	require.Nil(t, renewal(t, ch))
}

func TestKeepAliveOnceTriesAgain(t *testing.T) {
	s, c := start(t)
	_, err := s.LeaseGrant(context.Background(), &pb.LeaseGrantRequest{TTL: 30, ID: 7})
	require.NoError(t, err)
	failing(s, "Lease/LeaseKeepAlive", 2, rpctypes.ErrGRPCNoLeader)
	r, err := c.KeepAliveOnce(timeout(t), 7)
	require.NoError(t, err)
	require.EqualValues(t, 30, r.TTL)
}

func TestTimeToLive(t *testing.T) {
	_, c := start(t)
	g, err := c.Grant(timeout(t), 60)
	require.NoError(t, err)
	_, err = c.Put(timeout(t), "k", "v", client.WithLease(g.ID))
	require.NoError(t, err)
	r, err := c.TimeToLive(timeout(t), g.ID, client.WithAttachedKeys())
	require.NoError(t, err)
	require.Equal(t, [][]byte{[]byte("k")}, r.Keys)
	r, err = c.TimeToLive(timeout(t), 7)
	require.NoError(t, err)
	require.EqualValues(t, -1, r.TTL)
	all, err := c.Leases(timeout(t))
	require.NoError(t, err)
	require.Equal(t, []client.LeaseStatus{{ID: g.ID}}, all.Leases)
}
