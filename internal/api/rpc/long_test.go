package rpc

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
)

const sourcePart = 10_000

// letterSource is a message that repeats one letter.
type letterSource struct {
	size   int
	taken  atomic.Int64
	closed atomic.Int64
}

func (s *letterSource) Len() int { return s.size }
func (s *letterSource) Close()   { s.closed.Add(1) }

func (s *letterSource) Next() mem.BufferSlice {
	n := min(sourcePart, s.size-int(s.taken.Load()))
	s.taken.Add(int64(n))
	return mem.BufferSlice{mem.SliceBuffer(strings.Repeat("s", n))}
}

// sourceCodec sends sources and strings.
type sourceCodec struct{ *textCodec }

func (sourceCodec) Lend(any) []byte { return nil }

func (sourceCodec) Open(v any) Source {
	s, _ := v.(Source)
	return s
}

// addSending adds the method Send, which sends the messages. The channel gets its call.
func addSending(s *Server, messages ...any) <-chan Owner {
	calls := make(chan Owner, 1)
	s.cfg.Codec = sourceCodec{s.cfg.Codec.(*textCodec)}
	s.RegisterService(&grpc.ServiceDesc{ServiceName: "t", Streams: []grpc.StreamDesc{{
		StreamName: "Send", ServerStreams: true,
		Handler: func(_ any, st grpc.ServerStream) error {
			calls <- OwnerOf(st.Context())
			for _, m := range messages {
				_ = st.SendMsg(m) // the client sees the error
			}
			return nil
		}}}}, nil)
	return calls
}

func TestSourceFollowsTheWindow(t *testing.T) {
	with(t, lean, func(f *fixture) {
		long, short := &letterSource{size: 100_000}, &letterSource{size: 1}
		addSending(f.server.(*Server), "a", long, short, "b")
		r := f.raw()
		r.call("Send")
		require.InDelta(f, firstWindow, long.taken.Load(), sourcePart)
		r.send(http2.FrameWindowUpdate, 0, r.id, word(1<<20))
		require.Equal(f, "200/0", r.newest().outcome)
		require.True(f, r.newest().data ==
			message("a")+message(strings.Repeat("s", long.size))+message("s")+message("b"))
		require.EqualValues(f, 1, long.closed.Load())
	})
}

func TestAbortFreesAtOnce(t *testing.T) {
	with(t, lean, func(f *fixture) {
		first, second := &letterSource{size: 1 << 20}, &letterSource{size: 1 << 20}
		calls := addSending(f.server.(*Server), first, second)
		r := f.unreading()
		r.call("Send")
		call := <-calls
		call.Abort(status.Error(codes.Unavailable, "too slow"))
		call.Abort(status.Error(codes.Aborted, "too late"))
		require.EqualValues(f, 1, first.closed.Load())
		go r.read()
		pause(0)
		require.EqualValues(f, 1, second.closed.Load())
		require.Equal(f, "200/14", r.newest().outcome)
		r.call("Echo")
		require.Equal(f, "200/0", r.newest().outcome)
	})
}

func TestSourceBeyondTheLimit(t *testing.T) {
	size := maxSendMessage
	if size++; size < 0 {
		t.Skip("int has 32 bits")
	}
	with(t, lean, func(f *fixture) {
		source := &letterSource{size: size}
		addSending(f.server.(*Server), source)
		r := f.raw()
		r.call("Send")
		require.Equal(f, "200/8", r.newest().outcome)
		require.EqualValues(f, 1, source.closed.Load())
	})
}
