package grpcproxy

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/client"
)

// watchCluster gives each response to all watches. The test answers the progress requests.
type watchCluster struct {
	client.Watcher
	watches sync.Map      // the keys are the channels of the open watches, the values their streams
	asked   []string      // the streams that have got a progress request
	gate    chan struct{} // unless it is nil, Watch waits until it is closed
}

func (c *watchCluster) Watch(ctx context.Context, _ string, _ ...client.OpOption) client.WatchChan {
	if c.gate != nil {
		<-c.gate
	}
	ch := make(chan client.WatchResponse, 1000)
	ch <- client.WatchResponse{Header: &pb.ResponseHeader{Revision: 1}, Created: true}
	c.watches.Store(ch, streamOf(ctx))
	context.AfterFunc(ctx, func() {
		c.watches.Delete(ch)
		close(ch)
	})
	return ch
}

func (c *watchCluster) RequestProgress(ctx context.Context) error {
	c.asked = append(c.asked, streamOf(ctx))
	return nil
}

// streamOf names the stream to the cluster. Package client has one for each set of metadata.
func streamOf(ctx context.Context) string {
	md, _ := metadata.FromOutgoingContext(ctx)
	return fmt.Sprint(md)
}

// progress sends a periodic notice.
func (c *watchCluster) progress(rev int64) {
	c.send(client.WatchResponse{Header: &pb.ResponseHeader{Revision: rev}})
}

func (c *watchCluster) put(rev int64) {
	c.respond(rev, &mvccpb.Event{Kv: &mvccpb.KeyValue{ModRevision: rev}})
}

func (c *watchCluster) respond(rev int64, events ...*mvccpb.Event) {
	c.send(client.WatchResponse{Header: &pb.ResponseHeader{Revision: rev}, Events: events,
		Broadcast: events == nil})
}

func (c *watchCluster) send(r client.WatchResponse) {
	for ch := range c.watches.Range {
		ch.(chan client.WatchResponse) <- r
	}
	synctest.Wait()
}

// watchClient is the stream of a client that reads only when the test says so.
type watchClient struct {
	grpc.ServerStream
	ctx       context.Context        // ends with the test
	requests  chan *pb.WatchRequest  // has no buffer
	responses chan *pb.WatchResponse // has no buffer
}

func (c *watchClient) RecvMsg(m any) error {
	select {
	case q := <-c.requests:
		m.(*pb.WatchRequest).RequestUnion = q.RequestUnion
	case <-c.ctx.Done():
	}
	return c.ctx.Err()
}

func (c *watchClient) SendMsg(m any) error {
	select {
	case c.responses <- m.(*pb.WatchResponse):
	case <-c.ctx.Done():
	}
	return c.ctx.Err()
}

// read returns the revisions of all responses that wait for the client.
func (c *watchClient) read() (revisions []int64) {
	for {
		synctest.Wait()
		select {
		case r := <-c.responses:
			revisions = append(revisions, r.Header.Revision)
		default:
			return revisions
		}
	}
}

// sharedWatch connects two clients to a proxy. Their watches have the same source.
func sharedWatch(t *testing.T) (cluster *watchCluster, a, b *watchClient) {
	cluster = &watchCluster{}
	c := client.NewCtxClient(t.Context())
	c.Watcher = cluster
	p := &Proxy{ctx: t.Context(), cfg: Config{Metrics: NewMetrics(prometheus.NewRegistry())}}
	p.watches = newWatches(p)
	p.client.Store(c)
	connect := func() *watchClient {
		st := &watchClient{ctx: t.Context(), requests: make(chan *pb.WatchRequest),
			responses: make(chan *pb.WatchResponse)}
		go func() { _ = p.watches.serve(st.ctx, st) }()
		st.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("k"), ProgressNotify: true}}}
		require.Len(t, st.read(), 1)
		return st
	}
	return cluster, connect(), connect()
}

func TestProgressIsAnsweredWhenTheQueueIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, slow, fast := sharedWatch(t)
		slow.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{}}
		synctest.Wait()
		var want []int64
		for i := range int64(queueSlots + 1) { // the first response waits in SendMsg
			cluster.put(2 + i)
			want = append(want, fast.read()...)
		}
		cluster.progress(10_000)
		require.Equal(t, []int64{10_000}, fast.read(), "the other client does not wait")
		require.Equal(t, append(want, 10_000), slow.read())
	})
}

func TestNoticesReplaceEachOtherAndPassNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, slow, _ := sharedWatch(t)
		cluster.put(2)
		for rev := int64(3); rev <= 100; rev++ {
			cluster.progress(rev)
		}
		cluster.put(101)
		cluster.progress(102)
		require.Equal(t, []int64{2, 100, 101, 102}, slow.read())
		cluster.progress(103)
		require.Equal(t, []int64{103}, slow.read())
	})
}

// A client resumes a watch after the last revision that it has heard of. With a lower revision, it
// would get events twice.
func TestProgressDoesNotGoBackBehindAnEvent(t *testing.T) {
	client := &watchClient{ctx: t.Context(), responses: make(chan *pb.WatchResponse, 10)}
	quick, slow := &watcher{id: 1}, &watcher{id: 2}
	s := &watchStream{st: client, progress: map[*watcher]bool{quick: true, slow: true}}
	send := func(w *watcher, rev int64, events ...*mvccpb.Event) {
		require.NoError(t, s.send(delivery{w: w, notice: events == nil,
			resp: &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: rev}, Events: events}}))
	}
	send(quick, 5)
	send(quick, 9, &mvccpb.Event{Kv: &mvccpb.KeyValue{ModRevision: 7}})
	<-client.responses
	send(slow, 5)
	close(client.responses)
	progress := map[int64]int64{}
	for r := range client.responses {
		progress[r.WatchId] = r.Header.Revision
	}
	require.Equal(t, map[int64]int64{quick.id: 7, slow.id: 5}, progress)
}

// With a source of its own, the client would get the burst from the history, in one response.
func TestABurstKeepsAClientAtItsSharedSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, a, b := sharedWatch(t)
		var want []int64
		for rev := int64(2); rev < 500; rev++ {
			cluster.put(rev)
			want = append(want, rev)
		}
		require.Equal(t, want, a.read())
		require.Equal(t, want, b.read())
	})
}

func TestFewLargeResponsesFillTheQueue(t *testing.T) {
	for _, size := range []int{1 << 20, 8 << 20} {
		events := []*mvccpb.Event{{PrevKv: &mvccpb.KeyValue{Value: make([]byte, size)}}}
		require.EqualValues(t, queueSlots/queueLength, slotsFor(events))
	}
}

// A member checks the revision first, and so does etcd.
func TestANegativeRevisionIsTheFirstReasonToRefuse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c, _ := sharedWatch(t)
		c.watch("other") // it gets the ID 1
		c.read()
		for _, q := range []*pb.WatchCreateRequest{
			{Key: []byte("z"), RangeEnd: []byte("a"), StartRevision: -1},
			{Key: []byte("z"), WatchId: 1, StartRevision: -1},
		} {
			c.requests <- &pb.WatchRequest{
				RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}}
			require.Equal(t, "etcdserver: mvcc: required revision has been compacted",
				(<-c.responses).CancelReason)
		}
	})
}
