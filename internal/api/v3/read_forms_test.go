package v3

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/readforms"
)

func kvClientOf(t *testing.T, s *Server) pb.KVClient {
	l, err := memnet.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = s.Serve(l) }()
	conn, err := grpc.NewClient("passthrough:///"+l.Addr().String(),
		grpc.WithContextDialer(memnet.Dial),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return pb.NewKVClient(conn)
}

func TestTheFirstPagePinsItsView(t *testing.T) {
	for _, form := range readforms.All {
		t.Run(form.Name, func(t *testing.T) {
			b := newMember(t)
			putAll := func(value string) {
				for i := range 40 {
					b.must(t, wire.KindPut, &pb.PutRequest{Key: fmt.Appendf(nil, "a/%02d", i),
						Value: []byte(value)})
				}
			}
			putAll("old")
			s := newTestServer(t, b, nil)
			defer s.interceptor.pinnedViews.close()
			kv := kvClientOf(t, s)
			isPinned := func(rev int64) bool {
				_, ok := s.interceptor.pinnedViews.find(b.KV(), rev)
				return ok
			}

			q := &pb.RangeRequest{Key: []byte("a/"), RangeEnd: []byte("a0"), Limit: 40}
			whole, err := form.Read(t.Context(), kv, q)
			require.NoError(t, err)
			require.False(t, isPinned(whole.Header.Revision), "no page follows")

			q.Limit = 25
			first, err := form.Read(t.Context(), kv, q)
			require.NoError(t, err)
			require.True(t, first.More)
			putAll("new")
			require.True(t, isPinned(first.Header.Revision))

			q.Key, q.Revision = []byte("a/25"), first.Header.Revision
			second, err := form.Read(t.Context(), kv, q)
			require.NoError(t, err)
			require.Equal(t, fmt.Sprint(whole.Kvs[25:]), fmt.Sprint(second.Kvs))
			require.EqualValues(t, 15, second.Count)
			require.Equal(t, b.KV().Rev(), second.Header.Revision)
		})
	}
}

func TestTheChartsOfTheConsoleHaveEachRead(t *testing.T) {
	for _, form := range readforms.All {
		t.Run(form.Name, func(t *testing.T) {
			charts := latency.NewSet()
			s := newTestServer(t, newMember(t), func(cfg *Config) { cfg.Latencies = charts })
			kv := kvClientOf(t, s)
			_, err := form.Read(t.Context(), kv, &pb.RangeRequest{Key: []byte("a")})
			require.NoError(t, err)
			_, err = form.Read(t.Context(), kv, &pb.RangeRequest{Key: []byte("a"), Revision: 100})
			require.Error(t, err)

			reads, _ := charts.Reads.Take()
			require.EqualValues(t, 2, reads)
			require.EqualValues(t, 1, s.interceptor.cfg.Metrics.Failed())
		})
	}
}
