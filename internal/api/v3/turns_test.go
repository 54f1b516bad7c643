package v3

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// withKeys returns a member with 100 keys of 1000 bytes from "k" to "l", which have the lease 7.
func withKeys(t *testing.T) *member {
	b := newMember(t)
	b.must(t, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 7, TTL: 60})
	for i := range 100 {
		b.must(t, wire.KindPut, &pb.PutRequest{Key: fmt.Appendf(nil, "k%02d", i),
			Value: make([]byte, 997), Lease: 7})
	}
	return b
}

// submitted remembers the last request.
type submitted struct {
	Member
	last machine.Request
}

func (s *submitted) Submit(_ context.Context, q machine.Request) (machine.Pending, error) {
	s.last = q
	return nil, wire.ErrStopped
}

func TestSmallWritesHaveTheCostOfTheirWork(t *testing.T) {
	s := *newTestServer(t, withKeys(t), nil).interceptor.service
	log := &submitted{Member: s.Member}
	s.Member = log
	kv, k, l := &kvServer{&s}, []byte("k"), []byte("l")
	work := func(h writeHandler, m proto.Message) int64 {
		body, err := proto.Marshal(m)
		require.NoError(t, err)
		_, err = h(t.Context(), body)
		require.Equal(t, wire.ErrStopped, err)
		require.False(t, log.last.From.Urgent)
		return log.last.Work
	}
	require.Zero(t, work(kv.put, &pb.PutRequest{Key: k}))
	require.EqualValues(t, 997, work(kv.put, &pb.PutRequest{Key: []byte("k00"), IgnoreValue: true}))
	all := &pb.DeleteRangeRequest{Key: k, RangeEnd: l}
	require.EqualValues(t, 100*turns.Change, work(kv.deleteRange, all))
	nested := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: k, RangeEnd: l, Target: pb.Compare_VALUE}},
		Failure: []*pb.RequestOp{
			{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: all}}},
	}
	require.EqualValues(t, 100*(1000+turns.Visit)+101*turns.Change, work(kv.txn, &pb.TxnRequest{
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: nested}}}}))

	_, err := (&leaseServer{service: &s}).LeaseRevoke(t.Context(), &pb.LeaseRevokeRequest{ID: 7})
	require.Equal(t, wire.ErrStopped, err)
	require.EqualValues(t, 100*turns.Change, log.last.Work)
	require.Equal(t, turns.Who{Client: "local", Urgent: true}, log.last.From)
	log.last = machine.Request{}
	_, err = kv.compact(t.Context(), nil)
	require.Equal(t, wire.ErrStopped, err)
	require.True(t, log.last.From.Urgent)
}

func TestReadsHaveTheCostOfTheirWork(t *testing.T) {
	kv := withKeys(t).View().KV
	for want, q := range map[int64]wire.RangeRequest{
		0:                          {CountOnly: true},
		100 * turns.Visit:          {KeysOnly: true},
		100 * (1000 + turns.Visit): {Limit: 1, Target: wire.SortByValue},
		2 * (1000 + turns.Visit):   {Limit: 2},
		1000 + 100*turns.Visit:     {Limit: 1, Target: wire.SortByMod},
		2000 + 100*turns.Visit:     {Limit: 2, MinMod: 1},
		fair.Seat:                  {CountOnly: true, Revision: 2},
	} {
		q.Key, q.End = []byte("k"), []byte("l")
		require.Equal(t, want, fair.RangeCost(kv, &q), "%+v", q)
	}
}

// withOneSeat returns a server whose memory limit allows one long read, on any number of cores.
// With more seats, a long read could pass the others within the share of its client.
func withOneSeat(t *testing.T) *Server {
	return newTestServer(t, withKeys(t), func(c *Config) { c.Memory = 64 << 20 })
}

func takeTheSeat(t *testing.T, s *Server) {
	_, err := s.Processors().Enter(t.Context(), fair.Sender("noisy", ""), fair.Seat)
	require.NoError(t, err)
}

func TestLongReadsWaitForAProcessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withOneSeat(t)
		takeTheSeat(t, s)
		kv := &kvServer{s.interceptor.service}
		k, l := []byte("k"), []byte("l")
		long := &pb.RangeRequest{Key: k, RangeEnd: l, Revision: 2, CountOnly: true}
		require.NoError(t, call(t.Context(), kv.rangeKeys,
			&pb.RangeRequest{Key: k, RangeEnd: l, Limit: 5}, new(pb.RangeResponse)))
		require.Equal(t, wire.ErrTimeout, call(t.Context(), kv.rangeKeys, long, nil))
		require.Equal(t, wire.ErrTimeout, call(t.Context(), waiting(kv.txn), &pb.TxnRequest{
			Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: long}}},
		}, nil))
		old := &wire.RangeRequest{Key: k, End: l, Revision: 2}
		_, err := kv.pager(t.Context(), kv.View().KV, old)
		require.Equal(t, wire.ErrTimeout, err)
	})
}

func TestTheMemoryLimitBoundsTheLongReads(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(65))
	for request, seats := range map[int]int{1 << 20: 31, 8 << 20: 7} {
		synctest.Test(t, func(t *testing.T) {
			s := newTestServer(t, withKeys(t), func(c *Config) {
				c.Memory, c.MaxRequestBytes = 1<<30, request
			})
			const reads = 100
			for range reads {
				go func() {
					_, _ = s.Processors().Enter(t.Context(), fair.Sender("", ""), turns.MaxCost)
				}()
			}
			synctest.Wait()
			require.Equal(t, reads-seats, s.Processors().Stats().Waiting)
		})
	}
}

func TestTheLogOfSlowCallsIsBounded(t *testing.T) {
	var s slowCalls
	now, lines := time.Unix(1, 0), 0
	for range 1000 {
		if _, ok := s.take(now); ok {
			lines++
		}
	}
	require.Equal(t, slowCallsPerSecond, lines)
	omitted, ok := s.take(now.Add(time.Second))
	require.True(t, ok)
	require.Equal(t, 1000-slowCallsPerSecond, omitted)
}

func TestAUserTakesTurnsByName(t *testing.T) {
	b := newMember(t)
	b.addUsers(t)
	s := *newTestServer(t, b, nil).interceptor.service
	log := &submitted{Member: s.Member}
	s.Member = log
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 9), Port: 2}
	ctx := peer.NewContext(calledAs(t.Context(), "ann"), &peer.Peer{Addr: from})
	err := call(ctx, waiting((&kvServer{&s}).put), &pb.PutRequest{Key: []byte("a/1")}, nil)
	require.Equal(t, wire.ErrStopped, err)
	require.Equal(t, turns.Who{Client: "ann", Connection: "127.0.0.9:2"}, log.last.From)
}

func TestAStreamTakesATurnForEachChunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withOneSeat(t)
		st := &queuedStream{codec: codec{s.interceptor.cfg.Metrics}, ctx: t.Context(),
			queue:   make(chan queued),
			request: &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}}
		ended := make(chan error)
		go func() { ended <- (&kvServer{s.interceptor.service}).rangeStream(st) }()
		synctest.Wait() // the client does not read the first chunk, and the stream has no seat
		takeTheSeat(t, s)
		require.Zero(t, s.Processors().Stats().Waited)
		for {
			select {
			case <-st.queue:
			case err := <-ended:
				require.Equal(t, wire.ErrTimeout, err)
				return
			}
		}
	})
}
