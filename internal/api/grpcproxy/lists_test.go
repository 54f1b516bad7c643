package grpcproxy

import (
	"context"
	"io"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/test/testtime"
)

// listingMember sends an empty chunk, and the header of a laggingMember when it may finish.
type listingMember struct {
	laggingMember
	mayFinish chan struct{}
}

func (m *listingMember) RangeStream(q *pb.RangeRequest, st pb.KV_RangeStreamServer) error {
	if err := st.Send(&pb.RangeStreamResponse{}); err != nil {
		return err
	}
	select {
	case <-m.mayFinish:
	case <-st.Context().Done():
		return st.Context().Err()
	}
	last, _ := m.Range(st.Context(), q)
	return st.Send(&pb.RangeStreamResponse{RangeResponse: last})
}

// openList is a serializable list through a proxy, after its first chunk.
type openList struct {
	pb.KV_RangeStreamClient
	proxy  *Proxy
	kv     pb.KVClient
	member *listingMember
}

func beginList(ctx context.Context, t *testing.T, cfg Config) openList {
	member, s := &listingMember{mayFinish: make(chan struct{})}, grpc.NewServer()
	pb.RegisterKVServer(s, member)
	p, conn := start(t, cfg)
	require.NoError(t, p.SetEndpoints(listen(t, s)))
	kv := pb.NewKVClient(conn)
	list, err := kv.RangeStream(ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true})
	require.NoError(t, err)
	_, err = list.Recv()
	require.NoError(t, err)
	return openList{list, p, kv, member}
}

// finish returns the revision of the list.
func (l openList) finish(t *testing.T) int64 {
	close(l.member.mayFinish)
	last, err := l.Recv()
	require.NoError(t, err)
	_, err = l.Recv()
	require.ErrorIs(t, err, io.EOF)
	return last.RangeResponse.Header.Revision
}

func TestAListOutlastsTheStopOfTheProxy(t *testing.T) {
	ctx := testtime.Context(t)
	list := beginList(ctx, t, Config{})
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		list.proxy.Shutdown(ctx)
	}()
	testtime.Until(t, "the proxy takes no new call", func() bool {
		_, err := list.kv.Range(ctx, &pb.RangeRequest{Key: []byte("k")})
		return err != nil
	})
	require.EqualValues(t, 5, list.finish(t))
	<-stopped
}

func TestListsNeverGoBack(t *testing.T) {
	ctx := testtime.Context(t)
	list := beginList(ctx, t, Config{Ordered: true})
	defer list.proxy.Shutdown(ctx)
	require.EqualValues(t, 9, list.finish(t))
	later, err := list.kv.Range(ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true})
	require.NoError(t, err)
	require.EqualValues(t, 9, later.Header.Revision)
}

func TestAClientThatLeavesIsNoFailureOfTheProxy(t *testing.T) {
	ctx, leave := context.WithCancel(testtime.Context(t))
	defer leave()
	list := beginList(ctx, t, Config{})
	leave()
	list.proxy.Shutdown(testtime.Context(t))

	handled := list.proxy.cfg.Metrics.handled
	testtime.Until(t, "the end of the call", func() bool {
		return testutil.CollectAndCount(handled) == 1
	})
	require.Equal(t, 1.0, testutil.ToFloat64(handled.WithLabelValues("server_stream",
		"etcdserverpb.KV", "RangeStream", "Canceled")))
}
