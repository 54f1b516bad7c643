package listener

import (
	"testing"

	"github.com/stretchr/testify/require"
)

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
	require.Equal(t, 4, s.f.queued(), "4 have the budget, and 12 the unreserved memory")
	require.Empty(t, s.f.resets)
	pass(bodyWithin + 1)
	require.Zero(t, s.f.queued())
	require.Len(t, s.f.streams.all(), 16, "these can arrive now")
	require.NoError(t, s.f.conn.Close())
	require.Zero(t, s.b.used)
	require.Zero(t, s.b.unreserved.bytes.Load())
}
