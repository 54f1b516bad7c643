package v3

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// rangeFixture is a lean server with 16 MB of short values, and one connection to it. The budget
// is enough for one answer with all of them.
type rangeFixture struct {
	*testing.T
	member *member
	server *Server
	budget *responseBudget
	client *grpc.ClientConn
	sent   byteCounter
}

type byteCounter struct {
	prometheus.Counter
	n atomic.Int64
}

func (c *byteCounter) Add(n float64) { c.n.Add(int64(n)) }

// connListener accepts connections of the type that a member has.
type connListener struct{ net.Listener }

func (l connListener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return listener.NewConn(socket, 0)
}

const fixtureKeys = 4000

func newRangeFixture(t *testing.T) *rangeFixture {
	m, err := machine.Open(machine.Config{Keyspace: mvcc.Options{Memory: 40 << 20}}, mem.New())
	require.NoError(t, err)
	f := &rangeFixture{T: t, member: &member{machine: m}}
	f.fill('1')
	f.server = newTestServer(t, f.member, func(c *Config) {
		c.Pools = memory.Limit(8 * 20 << 20).NewPools(0)
		c.Metrics.bytesOut = &f.sent
	})
	f.budget = f.server.interceptor.responses
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = f.server.Serve(connListener{l}) }()
	f.client, err = grpc.NewClient(l.Addr().String(), grpc.WithStaticStreamWindowSize(64<<10),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)))
	require.NoError(t, err)
	t.Cleanup(func() { _ = f.client.Close() })
	return f
}

func (f *rangeFixture) fill(letter byte) {
	for i := range fixtureKeys {
		f.member.must(f, wire.KindPut, &pb.PutRequest{Key: fmt.Append(nil, "a", i),
			Value: bytes.Repeat([]byte{letter}, 4000)})
	}
}

// ask asks for all keys, and does not read the answer.
func (f *rangeFixture) ask(ctx context.Context) grpc.ClientStream {
	st, err := f.client.NewStream(ctx, &grpc.StreamDesc{}, pb.KV_Range_FullMethodName)
	require.NoError(f, err)
	require.NoError(f, st.SendMsg(&pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("b")}))
	return st
}

// begun waits until the answer has begun.
func (f *rangeFixture) begun(st grpc.ClientStream) grpc.ClientStream {
	if md, _ := st.Header(); md == nil {
		f.Fatal(st.RecvMsg(new(pb.RangeResponse)))
	}
	return st
}

// read expects the values that the fixture had at first.
func (f *rangeFixture) read(st grpc.ClientStream) {
	var r pb.RangeResponse
	require.NoError(f, st.RecvMsg(&r))
	require.Equal(f, fixtureKeys, len(r.Kvs))
	for _, kv := range r.Kvs {
		require.Equal(f, 4000, bytes.Count(kv.Value, []byte("1")))
	}
	require.EqualValues(f, proto.Size(&r), f.sent.n.Load())
	require.True(f, f.budget.free())
}

// otherStream opens a stream that lasts. The result tells whether it still gets messages.
func (f *rangeFixture) otherStream() (check func() error) {
	st, err := grpc_health_v1.NewHealthClient(f.client).Watch(f.Context(),
		&grpc_health_v1.HealthCheckRequest{})
	require.NoError(f, err)
	_, err = st.Recv()
	require.NoError(f, err)
	return func() error {
		f.server.health.Shutdown()
		_, err := st.Recv()
		return err
	}
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestSlowClientLosesOnlyItsStream(t *testing.T) {
	f := newRangeFixture(t)
	check := f.otherStream()
	st := f.begun(f.ask(t.Context()))
	other := f.budget.NewGrant("", nil)
	require.False(t, other.Ask(f.budget.Size, memory.Ordinary, func() {}))
	f.budget.EndStalled(time.Now().Add(time.Minute))
	other.Release()
	require.True(t, f.budget.free())
	require.NoError(t, check())
	// grpc-go reports the cut message instead of the status. Watches resume after both codes.
	require.Equal(t, codes.Internal, status.Code(st.RecvMsg(new(pb.RangeResponse))))
}

func TestPartsAreEqualToTheWholeRange(t *testing.T) {
	var kvs []wire.KV
	sizes := []int{0, 100, 120, 9000, wire.ByReference - 12, wire.ByReference, 5, 600 << 10, 1}
	for i := range 4 * len(sizes) {
		kvs = append(kvs, wire.MakeKV(wire.Fields{Key: string(make([]byte, 1+sizes[i/4])),
			Value: string(make([]byte, sizes[i%len(sizes)])), LeaseID: int64(i)}))
	}
	m, budget := newMember(t), budgetOf(0)
	c := codec{NewMetrics(prometheus.NewRegistry(), false)}
	h := wire.Header{Revision: 7}
	for strip := range mvcc.StripValue + 1 {
		for _, n := range []int{0, 1, len(kvs)} {
			result := func() *mvcc.Result {
				return &mvcc.Result{KVs: append([]wire.KV{}, kvs[:n]...), Strip: strip, More: n > 1,
					Count: int64(n)}
			}
			long := func() *wire.Frame { // with a prefix, as in RangeStream
				return wrapRange(longRangeFrame(h, result(), budget.tryReserve(t.Context(), 1<<20),
					m.KV().Moment(), m.KV))
			}
			want := wrapRange(rangeFrame(h, result())).AppendTo(nil)
			require.True(t, bytes.Equal(want, long().AppendTo(nil)))
			var got []byte
			source := c.Open(long())
			require.Equal(t, len(want), source.Len())
			for len(got) < len(want) {
				got = append(got, source.Next().Materialize()...)
			}
			require.GreaterOrEqual(t, budget.Stats().Bytes, int64(n*slotBytes), "the list counts")
			source.Close()
			require.True(t, bytes.Equal(want, got))
			require.True(t, budget.free())
		}
	}
}
