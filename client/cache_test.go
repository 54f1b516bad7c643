package client_test

import (
	"context"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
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

func TestACacheKeepsTheLastGoodValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type settings struct{ Level string }
		s, c := startInMemory(t, func(cfg *client.Config) { cfg.Log = new(logText).logger() })
		var denied atomic.Bool
		s.SetHook(func(context.Context, string, any) error {
			if denied.Load() {
				return rpctypes.ErrGRPCPermissionDenied
			}
			return nil
		})
		cache, err := client.Table[settings]{Client: c, Prefix: "t/"}.Cache(t.Context())
		require.NoError(t, err)
		defer func() { _ = cache.Close() }()
		after := func(op client.Op) map[string]settings {
			_, err := c.Do(t.Context(), op)
			require.NoError(t, err)
			require.NoError(t, cache.Wait(timeout(t), s.Rev()))
			return maps.Collect(cache.All())
		}
		good := map[string]settings{"a": {"info"}}
		require.Equal(t, good, after(client.OpPut("t/a", `{"Level":"info"}`)))
		require.NoError(t, cache.Err())

		require.Equal(t, good, after(client.OpPut("t/a", `{level: debug}`)))
		var bad *client.DecodeError
		require.ErrorAs(t, cache.Err(), &bad)
		require.Equal(t, "t/a", bad.Key)
		require.Equal(t, good, after(client.OpPut("t/b", `{"Level":3}`)), "b was never good")
		require.ErrorContains(t, cache.Err(), `"t/b"`)

		denied.Store(true) // the cache has to read all keys again
		s.Stop()
		s.Restart(t)
		time.Sleep(10 * time.Second)
		require.ErrorIs(t, cache.Err(), rpctypes.ErrPermissionDenied)
		denied.Store(false)
		require.Equal(t, good, after(client.OpDelete("t/b")))
		require.ErrorContains(t, cache.Err(), `"t/a"`)
		require.NotContains(t, cache.Err().Error(), `"t/b"`)

		require.Equal(t, "debug", after(client.OpPut("t/a", `{"Level":"debug"}`))["a"].Level)
		require.NoError(t, cache.Err())
	})
}
