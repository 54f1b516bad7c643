package v3

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestWritesPassAPausedReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, s := withLargeValues(t, 0)
		s.cfg.Memory = 256 << 20
		paused := s.responses.tryReserve(t.Context(), s.responses.Size)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		from, to := []byte("a0"), []byte("b")
		for _, q := range []*pb.RangeRequest{
			{Key: from},
			{Key: from, RangeEnd: to, KeysOnly: true},
			{Key: from, RangeEnd: to, Limit: 1},
			{Key: from, RangeEnd: to, Limit: 1, Revision: b.KV().Rev()},
		} {
			body, err := proto.Marshal(&pb.TxnRequest{Success: []*pb.RequestOp{
				{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: to}}},
				{Request: &pb.RequestOp_RequestRange{RequestRange: q}}}})
			require.NoError(t, err)
			f, err := waiting((&kvServer{s}).txn)(ctx, body)
			require.NoError(t, err, q)
			f.Drop()
		}
		paused.Release()
		require.True(t, s.responses.free())
	})
}

func TestListingsInATinyContainerPassAPausedReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestServer(t, newMember(t), func(c *Config) { c.Memory = 50 << 20 }).interceptor
		require.NotNil(t, g.responses.tryReserve(t.Context(), g.responses.Size))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := g.list(ctx, nil, func(context.Context, any) (any, error) {
			return responseOf(300_000), nil
		})
		require.NoError(t, err)
	})
}

func TestAPausedJSONWatcherCountsUntilItsCallEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := withLargeValues(t, 0)
		b.hub = watch.NewHub(b, b.KV().Rev(), 2)
		s := newTestServer(t, b, func(c *Config) { c.Memory = 64 << 20 })
		interrupted := make(chan struct{})
		caller := &rpc.Caller{Interrupt: func() { close(interrupted) }}
		w, err := pb.NewWatchClient(rpc.Local{Server: s.Server}).Watch(
			rpc.WithCaller(t.Context(), caller))
		require.NoError(t, err)
		require.NoError(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("a1"), StartRevision: 1}}}))
		for events := range 2 {
			r, err := w.Recv()
			require.NoError(t, err)
			require.Len(t, r.Events, events)
		}
		pool := &s.Memory().Responses
		other := pool.NewGrant("", nil)
		require.False(t, other.Ask(pool.Size, memory.Ordinary, func() {}))
		<-interrupted
		synctest.Wait()
		require.Zero(t, other.Held())
		caller.End()
		require.Equal(t, pool.Size, other.Held())
	})
}

func TestARefusalDoesNotWaitForMemory(t *testing.T) {
	m := newMember(t)
	m.addUsers(t)
	s := newTestServer(t, m, nil)
	_, err := s.Memory().Requests.Take(t.Context(), 1<<30)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 0) // real time: it has ended already
	defer cancel()
	for user, want := range map[string]string{"": wire.ErrUserEmpty.Error(), "ann": "deadline"} {
		_, err := s.interceptor.unary(calledAs(ctx, user), &raw{make([]byte, 1<<20)},
			&grpc.UnaryServerInfo{FullMethod: pb.KV_Put_FullMethodName}, nil)
		require.ErrorContains(t, err, want)
	}
}
