package v3

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/wire"
)

func budgetOf(size int64) *responseBudget {
	return newResponseBudget(&memory.Limit(8 * size).NewPools(0).Responses)
}

// free reports whether all reservations have been released.
func (b *responseBudget) free() bool { return b.Stats().Bytes == 0 }

// responseOf returns a frame of many small records.
func responseOf(n int) *wire.Frame {
	b := wire.NewBuilder(n)
	for left := n; left > 0; left -= 1000 {
		b.Grow(1000, left)
		b.SetBuf(append(b.Buf(), make([]byte, 1000)...))
	}
	return b.Frame()
}

// A reservation shrinks as the response is sent, and ends when the response is dropped.
func TestReservationsShrinkAsResponsesAreSent(t *testing.T) {
	r := budgetOf(4 << 20)
	c := codec{NewMetrics(prometheus.NewRegistry(), false)}
	for _, n := range []int{3 << 20, 9 << 20} { // the second is larger than the budget
		h, err := r.reserve(context.Background(), int64(n))
		require.NoError(t, err)
		require.Nil(t, r.tryReserve(context.Background(), 2<<20))
		source := c.Open(withReservation(responseOf(n), h))
		for left := source.Len(); left > 0; {
			part := source.Next()
			require.InDelta(t, min(left, 4<<20), h.Held(), 1000)
			left -= part.Len()
		}
		source.Close()
		require.True(t, r.free())
	}
	h := r.tryReserve(context.Background(), 1<<20)
	f := withReservation(responseOf(1<<20), h)
	f.Drop()
	require.True(t, r.free())
	require.ErrorIs(t, r.tryReserve(context.Background(), 1<<20).fail(wire.ErrNoLeader),
		wire.ErrNoLeader)
	require.ErrorIs(t, (*reservation)(nil).fail(wire.ErrNoLeader), wire.ErrNoLeader)
	require.True(t, r.free())
}

// A waiting call gets its reservation in turn, and stops waiting when it ends.
func TestReservationsWaitInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := budgetOf(4 << 20)
		first, err := r.reserve(context.Background(), 4<<20)
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(context.Background())
		left, came := make(chan error), make(chan *reservation)
		go func() { _, err := r.reserve(ctx, 4<<20); left <- err }()
		cancel()
		require.ErrorContains(t, <-left, "context canceled")
		go func() {
			h, _ := r.reserve(context.Background(), 4<<20)
			came <- h
		}()
		select {
		case <-came:
			t.Fatal("the budget is exhausted")
		case <-time.After(20 * time.Millisecond):
		}
		first.Release()
		first.Release() // a second release has no effect
		(<-came).Release()
		require.True(t, r.free())
	})
}

// A call of the gateway reserves more memory, and keeps it until the client has the response.
func TestReservationsOfTheGateway(t *testing.T) {
	b, _ := withLargeValues(t, 0)
	s, caller := newTestServer(t, b, nil), new(rpc.Caller)
	r, err := pb.NewKVClient(rpc.Local{Server: s.Server}).Range(rpc.WithCaller(t.Context(), caller),
		&pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("b")})
	require.NoError(t, err)
	require.Len(t, r.Kvs, 24)
	require.InEpsilon(t, jsonFactor*12<<20, s.Memory().Responses.Stats().Bytes, 0.01)
	caller.End()
	require.Zero(t, s.Memory().Responses.Stats().Bytes)
}

type patientCall struct{ rpc.Owner }

func (patientCall) Abort(error) {}

func TestAClientThatReadsIsNotSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budgetOf(16 << 20)
		r, other := b.tryReserve(t.Context(), b.Size), b.NewGrant("", nil)
		r.owner = patientCall{}
		c := codec{NewMetrics(prometheus.NewRegistry(), false)}
		source := c.Open(withReservation(responseOf(16<<20), r))
		defer source.Close()
		other.Ask(b.Size, memory.Ordinary, func() {})
		for range 200 {
			time.Sleep(memory.Reading.TimeFor(int64(source.Next().Len())))
		}
		require.Zero(t, b.Stats().Aborts)
		time.Sleep(time.Minute)
		require.EqualValues(t, 1, b.Stats().Aborts)
	})
}
