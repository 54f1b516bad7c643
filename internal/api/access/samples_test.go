package access

import (
	"math"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// estimate returns the number of operations on a key by the samples, and its standard deviation.
func estimate(seconds [][]Sample, key string) (n, deviation float64) {
	for _, second := range seconds {
		for _, s := range second {
			if w := float64(s.Weight); s.Key == key {
				n += w
				deviation += w * (w - 1)
			}
		}
	}
	return n, math.Sqrt(deviation)
}

// TestSamples: few operations are counted exactly, and many are estimated with a known error. The
// number of samples is bounded.
func TestSamples(t *testing.T) {
	_, g, _ := withUsers(t)
	s := &Samples{}
	ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("token", "of ann"))
	read := func(key string, n int) {
		for range n {
			s.Take(ctx, g, Reads, func(c *Cost) { c.Read(wire.One(key)) })
		}
	}
	s.Take(ctx, g, Writes, func(c *Cost) { c.Write(wire.One("w")) })
	read("few", 500)
	require.Empty(t, s.Reads(), "the second has not ended")
	reads, writes := s.Tick()
	require.EqualValues(t, []uint64{500, 1}, []uint64{reads, writes})
	n, deviation := estimate(s.Reads(), "few")
	require.Equal(t, []float64{500, 0}, []float64{n, deviation})
	n, _ = estimate(s.Writes(), "w")
	require.EqualValues(t, 1, n)
	require.Equal(t, "ann", s.Writes()[0][0].User)

	for range 3 {
		for range 1000 {
			read("many", 90)
			read("rare", 10)
		}
		s.Tick()
		require.Less(t, len(s.Reads()[0]), 10*samplesWanted)
	}
	require.InDelta(t, samplesWanted, len(s.Reads()[0]), samplesWanted/2)
	for key, want := range map[string]float64{"many": 270_000, "rare": 30_000} {
		n, deviation = estimate(s.Reads(), key)
		require.InDelta(t, want, n, 5*deviation, key)
		require.Less(t, deviation, want/5)
	}
	for range 2 * SampleSeconds {
		s.Tick()
	}
	require.Len(t, s.Reads(), SampleSeconds)
	n, _ = estimate(s.Reads(), "many")
	require.Zero(t, n)
}

func TestASampleWithoutAUserHasTheHostOfItsCaller(t *testing.T) {
	g, s := &GRPC{State: &still{view: &machine.View{Auth: &auth.View{}}}}, &Samples{}
	from := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 7), Port: 50714}
	ctx := peer.NewContext(t.Context(), &peer.Peer{Addr: from})
	s.Take(ctx, g, Writes, func(c *Cost) { c.Write(wire.One("w")) })
	s.Tick()
	require.Equal(t, "10.0.0.7", s.Writes()[0][0].User)
}

// BenchmarkSamples measures what the samples cost a call on a busy member.
func BenchmarkSamples(b *testing.B) {
	g, s := &GRPC{State: &still{view: &machine.View{Auth: &auth.View{}}}}, &Samples{}
	for range 20 * samplesWanted {
		s.Take(b.Context(), g, Writes, func(c *Cost) { c.Write(wire.One("key")) })
	}
	b.ReportAllocs()
	for b.Loop() {
		s.Take(b.Context(), g, Writes, func(c *Cost) { c.Write(wire.One("key")) })
	}
}
