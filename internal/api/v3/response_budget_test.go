package v3

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

type client struct {
	net.Addr
	aborted *bool
	end     func()
}

func (c *client) Abort()                         { *c.aborted = true }
func (c *client) Busy(int)                       {}
func (c *client) OnEnd(f func()) (forget func()) { c.end = f; return func() { c.end = nil } }
func (c *client) Network() string                { return "tcp" }
func (c *client) String() string                 { return "" }

func calledBy(aborted *bool) context.Context {
	return peer.NewContext(context.Background(), &peer.Peer{Addr: &client{aborted: aborted}})
}

// free reports whether all reservations have been released.
func (r *responseBudget) free() bool {
	if !r.sem.TryAcquire(r.size) {
		return false
	}
	r.sem.Release(r.size)
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.reservations) == 0
}

// responseOf returns a frame of many small records.
func responseOf(n int) *wire.Frame {
	b := wire.NewBuilder(n)
	for left := n; left > 0; left -= 1000 {
		b.Grow(1000, left)
		b.SetBuf(append(b.Buf(), make([]byte, 1000)...))
	}
	return b.Frame()
}

// A reservation shrinks as gRPC frees the buffers of the response, in any order, and when it drops
// the response.
func TestReservationsShrinkAsResponsesAreSent(t *testing.T) {
	r := newResponseBudget(4 << 20)
	c := codec{NewMetrics(prometheus.NewRegistry(), false)}
	for _, n := range []int{3 << 20, 9 << 20} { // the second is larger than the budget
		h, err := r.reserve(context.Background(), int64(n))
		require.NoError(t, err)
		require.Nil(t, r.tryReserve(context.Background(), 2<<20))
		out, err := c.Marshal(withReservation(responseOf(n), h))
		require.NoError(t, err)
		require.Greater(t, len(out), 10)
		for i, b := range out {
			require.Equal(t, false, r.free(), i)
			out[len(out)-1-i].Free()
			_ = b
		}
		require.True(t, r.free())
	}
	h := r.tryReserve(context.Background(), 1<<20)
	f := withReservation(responseOf(1<<20), h)
	f.Drop()
	require.True(t, r.free())
	h = r.tryReserve(context.Background(), 1<<20)
	_, err := c.Marshal(withReservation(responseOf(10), h)) // a small response has no chunks
	require.NoError(t, err)
	require.True(t, r.free())
	require.ErrorIs(t, r.tryReserve(context.Background(), 1<<20).fail(wire.ErrNoLeader),
		wire.ErrNoLeader)
	require.ErrorIs(t, (*reservation)(nil).fail(wire.ErrNoLeader), wire.ErrNoLeader)
	require.True(t, r.free())
}

// A waiting call gets its reservation in turn, and stops waiting when it ends.
func TestReservationsWaitInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newResponseBudget(4 << 20)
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
		first.release()
		first.release() // a second release has no effect
		(<-came).release()
		require.True(t, r.free())
	})
}

// Only clients that read too slowly lose their connection.
func TestSlowClientsAreDisconnected(t *testing.T) {
	r := newResponseBudget(100 << 20)
	var stalled, slow, quick bool
	holds := map[*bool]*reservation{}
	for _, b := range []*bool{&stalled, &slow, &quick} {
		holds[b], _ = r.reserve(calledBy(b), 30<<20)
	}
	now := time.Now()
	tick := func() {
		now = now.Add(graceToRead)
		r.endSlowClients(now)
	}
	for range 3 { // all clients read fast at first
		for _, h := range holds {
			h.Sent(3<<20, false)
		}
		tick()
	}
	require.False(t, stalled || slow || quick)
	holds[&slow].Sent(1<<20, false)
	holds[&quick].Sent(3<<20, false)
	r.endSlowClients(now.Add(graceToRead - time.Second)) // before the end of graceToRead
	require.False(t, stalled || slow || quick)
	tick()
	require.True(t, stalled && slow)
	require.False(t, quick)
	for _, h := range holds {
		h.Sent(0, true)
	}
	require.True(t, r.free())
}

// The end of a connection releases its reservations: gRPC does not free the buffers that it has not
// sent.
func TestReservationOfAnEndedConnection(t *testing.T) {
	r := newResponseBudget(4 << 20)
	c := &client{aborted: new(bool)}
	ctx := peer.NewContext(context.Background(), &peer.Peer{Addr: c})
	h, err := r.reserve(ctx, 3<<20)
	require.NoError(t, err)
	h.Sent(1<<20, false)
	require.False(t, r.free())
	end := c.end
	end()
	require.True(t, r.free())
	require.Nil(t, c.end)
	h.Sent(2<<20, true) // gRPC has freed a part of it
	require.True(t, r.free())
	h, err = r.reserve(ctx, 3<<20)
	require.NoError(t, err)
	h.Sent(3<<20, true)
	require.True(t, r.free())
	require.Nil(t, c.end, "the callback is unregistered")
}

// A call of the gateway reserves more memory, and keeps it until the client has the response.
func TestReservationsOfTheGateway(t *testing.T) {
	s := &Server{
		interceptor: &interceptor{service: &service{responses: newResponseBudget(10 << 20)}},
	}
	r := s.interceptor.responses
	ctx := peer.NewContext(context.Background(), &peer.Peer{Addr: pipeAddr{}})
	ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(access.CallKey, "forged", access.CallKey,
		"7"))
	s.CallBegan("7", nil)
	h, err := r.reserve(ctx, 2<<20)
	require.NoError(t, err)
	require.Nil(t, r.tryReserve(ctx, 1), "the memory counts five times")
	h.Sent(2<<20, true)
	require.False(t, r.free())
	s.CallEnded("7")
	require.True(t, r.free())
	h, err = r.reserve(ctx, 2<<20) // the client has left already
	require.NoError(t, err)
	h.Sent(2<<20, true)
	require.True(t, r.free())
	s.CallEnded("7")
	require.True(t, r.free())
	require.Empty(t, r.gatewayCalls)
	// The gateway's metadata is ignored on calls from outside.
	var b bool
	out := metadata.NewIncomingContext(calledBy(&b), metadata.Pairs(access.CallKey, "7",
		access.AddressKey, "x"))
	require.Empty(t, access.GatewayCall(out))
	_, gateway := access.Source(metadata.NewIncomingContext(peer.NewContext(context.Background(),
		&peer.Peer{Addr: &net.TCPAddr{Port: 5}}), metadata.Pairs(access.AddressKey, "x")))
	require.False(t, gateway)
	from, gateway := access.Source(metadata.NewIncomingContext(ctx,
		metadata.Pairs(access.AddressKey, "forged", access.AddressKey, "1.2.3.4:5")))
	require.True(t, gateway)
	require.Equal(t, "1.2.3.4:5", from)
}

type pipeAddr struct{}

func (pipeAddr) Network() string { return "bufconn" }
func (pipeAddr) String() string  { return "bufconn" }
