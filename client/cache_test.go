package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
)

// emptyTable is a server without a network, for one cache of a table without keys.
type emptyTable struct {
	pb.KVClient
	client.Watcher
	rev   atomic.Int64              // the revision of the cluster
	start atomic.Int64              // the first revision of the watch
	stuck atomic.Bool               // the watch gets no responses
	reads atomic.Int64              // counts reads
	asked atomic.Int64              // counts progress requests
	watch chan client.WatchResponse // the only watch
}

func startCache(t *testing.T) (*emptyTable, *client.Cache[int]) {
	s := &emptyTable{watch: make(chan client.WatchResponse)}
	s.rev.Store(1)
	c := client.NewCtxClient(t.Context())
	c.KV, c.Watcher = client.NewKVFromKVClient(s, c), s
	cache, err := client.Table[int]{Client: c, Prefix: "t/"}.Cache(t.Context())
	require.NoError(t, err)
	synctest.Wait()
	t.Cleanup(func() {
		synctest.Wait()
		close(s.watch)
		_ = cache.Close()
	})
	return s, cache
}

func (s *emptyTable) Range(
	context.Context, *pb.RangeRequest, ...grpc.CallOption,
) (*pb.RangeResponse, error) {
	s.reads.Add(1)
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: s.rev.Load()}}, nil
}

func (s *emptyTable) Watch(_ context.Context, key string, o ...client.OpOption) client.WatchChan {
	s.start.Store(client.OpGet(key, o...).Rev())
	return s.watch
}

// RequestProgress does not answer before the first revision of the watch, like a real server.
func (s *emptyTable) RequestProgress(context.Context) error {
	s.asked.Add(1)
	if rev := s.rev.Load(); rev >= s.start.Load() && !s.stuck.Load() {
		s.watch <- client.WatchResponse{Header: &pb.ResponseHeader{Revision: rev}}
	}
	return nil
}

func TestCacheAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, cache := startCache(t)
		time.Sleep(time.Minute)
		synctest.Wait()
		require.LessOrEqual(t, cache.Age(), 10*time.Second, "no write since the copy was made")

		s.rev.Add(1)
		s.reads.Store(0)
		time.Sleep(time.Minute)
		require.LessOrEqual(t, cache.Age(), 10*time.Second)
		require.Zero(t, s.reads.Load(), "the answers to progress requests are enough")

		s.stuck.Store(true)
		s.rev.Add(1)
		time.Sleep(time.Minute)
		require.GreaterOrEqual(t, cache.Age(), time.Minute, "the copy may lack a change")
	})
}

func TestCacheWaitAsksSoonAndThenMoreSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, cache := startCache(t)
		began := time.Now()
		require.NoError(t, cache.Wait(t.Context(), s.rev.Add(1)))
		require.LessOrEqual(t, time.Since(began), time.Millisecond)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for range 100 { // they share the requests
			go func() { _ = cache.Wait(ctx, 100) }()
		}
		require.ErrorIs(t, cache.Wait(ctx, 100), context.DeadlineExceeded)
		require.InDelta(t, 25, s.asked.Load(), 5)
	})
}
