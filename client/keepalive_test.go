package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
)

// leaseServer renews leases without a network. The ID of a lease is also its TTL.
type leaseServer struct {
	pb.LeaseClient
	open   func(context.Context) error // may delay or refuse a new stream; nil accepts it
	breaks chan error                  // ends the open stream
}

func startLeases(t testing.TB) (*leaseServer, client.Lease) {
	s := &leaseServer{breaks: make(chan error)}
	l := client.NewLeaseFromLeaseClient(s, nil, time.Minute)
	t.Cleanup(func() { _ = l.Close() })
	return s, l
}

func (s *leaseServer) LeaseKeepAlive(
	ctx context.Context, _ ...grpc.CallOption,
) (pb.Lease_LeaseKeepAliveClient, error) {
	if s.open != nil {
		if err := s.open(ctx); err != nil {
			return nil, err
		}
	}
	return &leaseStream{ctx: ctx, breaks: s.breaks, ids: make(chan int64)}, nil
}

type leaseStream struct {
	grpc.ClientStream
	ctx    context.Context // ends when the client closes the stream
	breaks chan error      // from the test
	ids    chan int64      // from Send to Recv
}

func (s *leaseStream) Send(q *pb.LeaseKeepAliveRequest) error {
	select {
	case s.ids <- q.ID:
	case <-s.ctx.Done():
	}
	return s.ctx.Err()
}

func (s *leaseStream) Recv() (*pb.LeaseKeepAliveResponse, error) {
	select {
	case id := <-s.ids:
		return &pb.LeaseKeepAliveResponse{ID: id, TTL: id}, nil
	case err := <-s.breaks:
		return nil, err
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	}
}

// keepAlive adds a lease and waits for its first renewal.
func keepAlive(
	ctx context.Context, t testing.TB, l client.Lease, id int,
) <-chan *client.LeaseKeepAliveResponse {
	ch, err := l.KeepAlive(ctx, client.LeaseID(id))
	require.NoError(t, err)
	require.NotNil(t, <-ch)
	return ch
}

func TestKeepAliveRenewsAndEndsEachLeaseAtItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := startLeases(t)
		began := time.Now()
		ctx, cancel := context.WithCancel(t.Context())
		long := keepAlive(t.Context(), t, l, 18)
		left := keepAlive(ctx, t, l, 6)
		short := keepAlive(t.Context(), t, l, 3)
		cancel()
		time.Sleep(12*time.Second + time.Millisecond)
		require.Len(t, long, 2)
		require.Empty(t, left)
		require.Len(t, short, 12)

		s.open = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		s.breaks <- context.Canceled
		for range short {
		}
		require.InDelta(t, 12+3, time.Since(began).Seconds(), 0.02)
		for range long {
		}
		require.InDelta(t, 12+18, time.Since(began).Seconds(), 0.02)
	})
}

func BenchmarkKeepAliveOfNewLeases(b *testing.B) {
	_, l := startLeases(b)
	for id := 1000; b.Loop(); id++ {
		keepAlive(b.Context(), b, l, id)
	}
}
