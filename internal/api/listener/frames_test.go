package listener

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

// side is an HTTP/2 connection. The test writes the bytes of the client.
type side struct {
	cuts   rand.PCG // chooses the sizes of pieces
	t      *testing.T
	f      *frames
	b      *Budget
	out    bytes.Buffer
	framer *http2.Framer
	back   bytes.Buffer
	server *http2.Framer
}

func newSide(t *testing.T, size int64) *side {
	b := NewBudget(size)
	b.Close() // the clock stands still
	c := connFrom(t, "10.0.0.1")
	c.HTTP2(b)
	c.broken.Store(true) // nobody reads GOAWAY
	s := &side{t: t, f: c.frames.Load(), b: b}
	s.f.flushing = true // the test takes the frames for the client
	s.framer, s.server = http2.NewFramer(&s.out, nil), http2.NewFramer(&s.back, nil)
	s.framer.AllowIllegalWrites = true
	s.out.WriteString(http2.ClientPreface)
	return s
}

// send passes the written bytes to frames, in pieces of any size.
func (s *side) send() error {
	defer s.out.Reset()
	for b := s.out.Bytes(); len(b) > 0; {
		n := 1 + rand.New(&s.cuts).IntN(len(b))
		n, err := s.f.scan(b[:n])
		s.f.resets = nil
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

func (s *side) answer() {
	for b := s.back.Bytes(); len(b) > 0; {
		n := 1 + rand.New(&s.cuts).IntN(len(b))
		s.f.filter(b[:n])
		b = b[n:]
	}
	s.back.Reset()
}

func message(n int) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(n)), make([]byte, n)...)
}

func (s *side) head(id uint32, end bool) {
	require.NoError(
		s.t,
		s.framer.WriteHeaders(
			http2.HeadersFrameParam{
				StreamID:      id,
				BlockFragment: []byte("xyz"),
				EndHeaders:    true,
				EndStream:     end,
			},
		),
	)
}

// The memory of incomplete messages is counted correctly, however the bytes are split into pieces.
func TestUnfinishedMessagesAreCounted(t *testing.T) {
	for range 200 {
		s := newSide(t, 1<<20)
		require.NoError(t, s.framer.WriteSettings())
		s.head(1, false) // no message yet
		require.NoError(t, s.send())
		require.EqualValues(t, perStream, s.f.loose)
		m := message(1000)
		require.NoError(t, s.framer.WriteDataPadded(1, false, m[:300], make([]byte, 9)))
		require.NoError(t, s.send())
		require.EqualValues(t, perStream+300, s.f.loose)
		// and the complete second message in the same piece
		require.NoError(t, s.framer.WriteData(1, false, append(m[300:], message(7)...)))
		require.NoError(t, s.send())
		require.EqualValues(t, perStream+1005, s.f.loose, "the server may not have read it yet")
		require.NoError(t, s.server.WriteHeaders(http2.HeadersFrameParam{StreamID: 1,
			BlockFragment: []byte("ok"), EndHeaders: true}))
		s.answer()
		require.Zero(t, s.f.loose)
		s.head(3, false)
		require.NoError(t, s.framer.WriteData(3, true, m))
		s.head(5, true)
		require.NoError(t, s.framer.WriteData(1, false, m[:3])) // a part of the message's head
		require.NoError(t, s.send())
		require.EqualValues(t, 3, s.f.loose)
		require.NoError(t, s.framer.WriteRSTStream(1, 8))
		require.NoError(t, s.send())
		require.Zero(t, s.f.loose)
		s.head(7, false)
		require.NoError(t, s.framer.WriteData(7, false, m[:300]))
		require.NoError(t, s.send())
		require.EqualValues(t, perStream+300, s.f.loose)
		require.NoError(
			t,
			s.server.WriteHeaders(
				http2.HeadersFrameParam{
					StreamID:      7,
					BlockFragment: []byte("no"),
					EndHeaders:    true,
					EndStream:     true,
				},
			),
		)
		s.answer() // the server refuses an incomplete request; the rest of its data is not counted
		require.Zero(t, s.f.loose)
		require.NoError(t, s.framer.WriteData(7, false, m[300:600]))
		require.NoError(t, s.send())
		require.Zero(t, s.f.loose)
		require.NoError(t, s.f.conn.Close())
		require.Zero(t, s.f.loose)
	}
}

func TestTooManyFramesEndTheConnection(t *testing.T) {
	for name, one := range map[string]func(f *http2.Framer) error{
		"pings":    func(f *http2.Framer) error { return f.WritePing(false, [8]byte{}) },
		"settings": func(f *http2.Framer) error { return f.WriteSettings() },
		"resets":   func(f *http2.Framer) error { return f.WriteRSTStream(1, 8) },
		"windows":  func(f *http2.Framer) error { return f.WriteWindowUpdate(0, 1) },
		"priority": func(f *http2.Framer) error {
			return f.WritePriority(1, http2.PriorityParam{})
		},
		"unknown": func(f *http2.Framer) error { return f.WriteRawFrame(0xf, 0, 0, nil) },
		"no data": func(f *http2.Framer) error { return f.WriteData(1, false, nil) },
		"padding": func(f *http2.Framer) error {
			return f.WriteDataPadded(1, false, nil, make([]byte, 255))
		},
		"ends": func(f *http2.Framer) error { return f.WriteData(1, true, nil) },
	} {
		s := newSide(t, 1<<20)
		sent := 0
		for ; sent < 20*frameBudget; sent++ {
			require.NoError(t, one(s.framer))
			if sent%100 == 0 && s.send() != nil {
				break
			}
		}
		require.GreaterOrEqual(t, sent, frameBudget, name)
		require.Less(t, sent, 20*frameBudget, name)
	}
	s := newSide(t, 1<<20)
	require.NoError(t, s.framer.WriteSettings(make([]http2.Setting, 33)...))
	require.Error(t, s.send())
}

// A client that gets many responses may send many acknowledgements.
func TestBusyClientsStay(t *testing.T) {
	s := newSide(t, 1<<20)
	for range 20 * frameBudget {
		require.NoError(t, s.server.WriteData(1, false, make([]byte, 100)))
		s.answer()
		require.NoError(t, s.framer.WriteWindowUpdate(0, 1))
		require.NoError(t, s.framer.WriteWindowUpdate(1, 1))
		require.NoError(t, s.framer.WritePing(false, [8]byte{}))
		require.NoError(t, s.send())
	}
}

// A client may end all its streams at once, each with an empty frame.
func TestEachStreamMayEndOnce(t *testing.T) {
	s := newSide(t, 1<<30)
	const streams = 3 * frameBudget
	for i := range uint32(streams) {
		s.head(1+2*i, false)
	}
	for i := range uint32(streams) {
		require.NoError(t, s.framer.WriteData(1+2*i, true, nil))
	}
	require.NoError(t, s.send())
	for range streams * (1 + framesPerAnswer) { // some streams were refused
		require.NoError(t, s.framer.WriteData(1, true, nil))
	}
	require.Error(t, s.send())
}

// A client may cancel all its watches at once.
func TestEachCallMayBeCanceled(t *testing.T) {
	s := newSide(t, 1<<20)
	const streams = 3 * frameBudget
	for i := range uint32(streams) {
		s.head(1+2*i, false)
		require.NoError(t, s.framer.WriteData(1+2*i, true, message(1)))
	}
	for i := range uint32(streams) {
		require.NoError(t, s.framer.WriteRSTStream(1+2*i, http2.ErrCodeCancel))
	}
	require.NoError(t, s.send())
}

// BenchmarkCall measures the cost of parsing the frames of a small call: its request and its
// response.
func BenchmarkCall(b *testing.B) {
	budget := NewBudget(1 << 30)
	defer budget.Close()
	a, other := net.Pipe()
	defer other.Close()
	c, err := NewConn(a, 0)
	require.NoError(b, err)
	defer c.Close()
	c.HTTP2(budget)
	f := c.frames.Load()
	f.preface = 0
	var in, out bytes.Buffer
	client, server := http2.NewFramer(&in, nil), http2.NewFramer(&out, nil)
	call := http2.HeadersFrameParam{StreamID: 1, BlockFragment: make([]byte, 30), EndHeaders: true}
	require.NoError(b, client.WriteHeaders(call))
	require.NoError(b, client.WriteData(1, true, message(100)))
	require.NoError(b, server.WriteHeaders(call))
	require.NoError(b, server.WriteData(1, false, message(30)))
	call.EndStream = true
	require.NoError(b, server.WriteHeaders(call))
	b.ReportAllocs()
	for b.Loop() {
		f.latest = 0
		if _, err := f.scan(in.Bytes()); err != nil {
			b.Fatal("the call was refused")
		}
		f.filter(out.Bytes())
	}
}

// The check for slow clients runs while other goroutines take and release memory.
func TestSweepingBesideTraffic(t *testing.T) {
	s := newSide(t, smallHold)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 5000 {
			s.b.sweep()
			s.b.tick.Store(0) // the clock stands still
		}
	}()
	for i := range 5000 {
		id := uint32(1 + 2*i)
		s.head(id, false)
		require.NoError(t, s.framer.WriteData(id, false, message(100)[:50]))
		require.NoError(t, s.send())
		require.NoError(t, s.framer.WriteRSTStream(id, 8))
		require.NoError(t, s.send())
	}
	<-done
	require.Zero(t, s.f.loose)
}

// TestClosedConnectionHoldsNothing closes a connection that the server no longer reads, as gRPC
// does after an error. The connection then releases its memory.
func TestClosedConnectionHoldsNothing(t *testing.T) {
	s := newSide(t, 1<<20)
	s.head(1, false)
	require.NoError(t, s.framer.WriteData(1, false, message(1 << 20)[:100<<10]))
	require.NoError(t, s.send())
	require.Positive(t, s.b.used)
	require.NoError(t, s.f.conn.Close())
	require.Zero(t, s.b.used)
	_, err := s.f.scan([]byte("x"))
	require.Error(t, err)
}
