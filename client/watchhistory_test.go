package client_test

import (
	"context"
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestWatchesEndWhenTheClusterIsRestored(t *testing.T) {
	for _, tc := range []struct {
		name  string
		other bool // the restored cluster has another ID
		puts  int
	}{
		{"to a lower revision", false, 3},
		{"with another ID", true, 100},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s, c := start(t)
			watch := c.Watch(timeout(t), "k")
			for i := range 10 {
				s.Set(fmt.Sprintf("k=%d", i))
				_, ok := next(t, watch)
				require.True(t, ok)
			}
			s.Stop()
			s.Empty(tc.other)
			for i := range tc.puts {
				s.Set(fmt.Sprintf("k=%d", i))
			}
			s.Restart(t)
			r, ok := next(t, watch)
			require.True(t, ok)
			require.Equal(t, rpctypes.ErrCompacted, r.Err())
			require.EqualValues(t, s.Rev(), r.CompactRevision)
			_, ok = next(t, watch)
			require.False(t, ok)
		})
	}
}

// A member that lags behind has a lower revision, too. There, the watch goes on.
func TestWatchesGoOnAtAMemberThatLagsBehind(t *testing.T) {
	s, c := start(t)
	watch := c.Watch(timeout(t), "k")
	s.Set("k=1")
	_, ok := next(t, watch)
	require.True(t, ok)
	s.Stop()
	s.OnWatch = func(r *pb.WatchRequest) (*pb.WatchResponse, error) {
		if r.GetCreateRequest() == nil {
			return nil, nil
		}
		return &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: 1}, Created: true,
			WatchId: r.GetCreateRequest().WatchId}, nil
	}
	s.Restart(t)
	testtime.Until(t, "the read", func() bool { return len(s.Calls("KV/Range")) == 1 })
	_, err := c.Get(timeout(t), "k")
	require.NoError(t, err)
	require.NoError(t, c.RequestProgress(timeout(t)))
	r, ok := next(t, watch)
	require.True(t, ok)
	require.NoError(t, r.Err())
	require.True(t, r.IsProgressNotify())
}

// The revisions of the restored cluster are those of other values.
func TestACacheOfARestoredCluster(t *testing.T) {
	s, c := start(t)
	s.Set("t/a=1", "t/b=2", "t/c=3", "t/d=4")
	table := client.Table[int]{Client: c, Prefix: "t/"}
	cache, err := table.Cache(timeout(t))
	require.NoError(t, err)
	defer cache.Close()
	require.Equal(t, map[string]int{"a": 1, "b": 2, "c": 3, "d": 4}, maps.Collect(cache.All()))
	s.Stop()
	s.Empty(false)
	s.Set("t/a=1", "t/b=20", "t/e=5")
	s.Restart(t)
	want := map[string]int{"a": 1, "b": 20, "e": 5}
	testtime.Until(t, "the restored keys", func() bool {
		return maps.Equal(want, maps.Collect(cache.All()))
	})
	require.EqualValues(t, 4, cache.Revision())
}

// withoutHeaders is a remote whose streams never give a header, as etcd's adapter in a process.
type withoutHeaders struct{ pb.WatchClient }

type streamWithoutHeader struct{ pb.Watch_WatchClient }

func (w withoutHeaders) Watch(
	ctx context.Context, opts ...grpc.CallOption,
) (pb.Watch_WatchClient, error) {
	stream, err := w.WatchClient.Watch(ctx, opts...)
	return streamWithoutHeader{stream}, err
}

func (s streamWithoutHeader) Header() (metadata.MD, error) {
	<-s.Context().Done()
	return nil, s.Context().Err()
}

func TestAWatchWaitsForNoHeaderOfAnotherRemote(t *testing.T) {
	c, err := client.New(client.Config{Endpoints: []string{fakekv.Start(t).Addr}})
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	w := client.NewWatchFromWatchClient(withoutHeaders{pb.NewWatchClient(c.ActiveConnection())}, c)
	defer func() { _ = w.Close() }()
	require.True(t, (<-w.Watch(testtime.Context(t), "a", client.WithCreatedNotify())).Created)
}
