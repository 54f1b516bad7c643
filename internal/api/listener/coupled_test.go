package listener

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The handlers of complete requests wait, as they do for a stalled disk.
func TestWaitingRequestsHoldBackAProxy(t *testing.T) {
	s := newSide(t, 4<<20)
	s.f.coupled = true
	var handlers []*claim
	m := message(1e6)
	for id := uint32(1); ; id += 2 {
		s.head(id, false)
		require.NoError(t, s.framer.WriteData(id, false, m[:100]))
		require.NoError(t, s.send())
		if s.f.queued() > 0 {
			break
		}
		require.NoError(t, s.framer.WriteData(id, true, m[100:]))
		require.NoError(t, s.send())
		handlers = append(handlers, new(claim))
		s.b.ask(handlers[len(handlers)-1], 1e6, true, func() {})
		require.LessOrEqual(t, len(handlers), 4+1+12, "budget, overdraft and unreserved memory")
	}
	require.NoError(t, s.f.conn.Close())
	for _, c := range handlers {
		s.b.release(c)
	}
	require.Zero(t, s.b.unreserved.arrived.Load())
}

func TestCoupledStreams(t *testing.T) {
	s := newSide(t, 4<<20)
	for i := range uint32(20) {
		s.head(1+2*i, false)
		require.NoError(t, s.framer.WriteData(1+2*i, false, append([]byte{0}, word(1e6)...)))
	}
	require.NoError(t, s.send())
	require.Equal(t, 19, s.f.queued())
	pass := func(seconds int) {
		for range seconds {
			s.b.sweep()
			_, err := s.f.scan(nil)
			require.NoError(t, err)
		}
	}
	pass(coupledAfter + 1)
	require.Equal(t, 5, s.f.queued(), "3 have the budget, and 12 the unreserved memory")
	other := new(claim)
	require.True(t, s.b.ask(other, 1e6, false, nil), "another client does not wait")
	s.b.release(other)
	require.Empty(t, s.f.resets)
	pass(bodyWithin + 1)
	require.Zero(t, s.f.queued())
	require.Len(t, s.f.streams.all(), 15, "these can arrive now")
	require.NoError(t, s.f.conn.Close())
	require.Zero(t, s.b.used)
	require.Zero(t, s.b.unreserved.bytes.Load())
}
