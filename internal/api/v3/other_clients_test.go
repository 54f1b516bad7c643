package v3

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestWritesPassAPausedReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, s := withLargeValues(t, 0)
		s.cfg.Memory = 256 << 20
		paused := s.responses.tryReserve(t.Context(), s.responses.size)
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
		paused.release()
		require.True(t, s.responses.free())
		require.True(t, s.responses.spare.TryAcquire(s.responses.size/sparePart))
	})
}

func TestListingsInATinyContainerPassAPausedReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestServer(t, newMember(t), func(c *Config) { c.Memory = 50 << 20 }).interceptor
		require.NotNil(t, g.responses.tryReserve(t.Context(), g.responses.size))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := g.list(ctx, nil, func(context.Context, any) (any, error) {
			return responseOf(300_000), nil
		})
		require.NoError(t, err)
	})
}

func TestAPausedJSONWatcherCountsUntilItsCallEnds(t *testing.T) {
	s := newTestServer(t, newMember(t), nil)
	b, aborted := s.interceptor.responses, false
	s.CallBegan("7", func() { aborted = true })
	ctx := metadata.NewIncomingContext(peer.NewContext(t.Context(), &peer.Peer{Addr: pipeAddr{}}),
		metadata.Pairs(access.CallKey, "7"))
	holder, err := b.reserveForWatch(ctx, 1<<20, func() {})
	require.NoError(t, err)
	holder.(*reservation).beginSending(1 << 20)
	b.gatewayCalls["7"].keep(holder.(*reservation), 1)
	b.endSlowClients(time.Now().Add(graceToRead))
	require.True(t, aborted)
	require.False(t, b.free())
	s.CallEnded("7")
	require.True(t, b.free())
}

type exhaustedBodies struct{}

func (exhaustedBodies) Take(context.Context, int64) (func(), error) {
	return nil, context.DeadlineExceeded
}

func TestARefusalDoesNotWaitForMemory(t *testing.T) {
	m := newMember(t)
	m.addUsers(t)
	s := newTestServer(t, m, func(c *Config) { c.Bodies = exhaustedBodies{} })
	for user, want := range map[string]string{"": wire.ErrUserEmpty.Error(), "ann": "deadline"} {
		_, err := s.interceptor.unary(calledAs(t.Context(), user), &raw{make([]byte, 1<<20)},
			&grpc.UnaryServerInfo{FullMethod: pb.KV_Put_FullMethodName}, nil)
		require.ErrorContains(t, err, want)
	}
}
