package v3

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"math"
	"runtime"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/callstream"
)

const (
	// maxCallStreams bounds the streams of one connection. So a connection cannot have more calls
	// on them than it could make with gRPC. A client has two streams while it changes its token.
	maxCallStreams = 4
	// Answers of more than ownMessage bytes are sent as messages of their own, without copying.
	ownMessage = 16 << 10
)

// callStreams serves streams that carry many short calls (package callstream). Each call passes the
// same interceptor as a call of gRPC, under the name of the method in the service KV.
type callStreams struct {
	interceptor *interceptor
	methods     [5]streamMethod // by their numbers in callstream
	open        streamCounts    // by connection
}

type streamMethod struct {
	info   *grpc.UnaryServerInfo
	handle grpc.UnaryHandler
}

func newCallStreams(i *interceptor, s service) *callStreams {
	s.streamed = true
	kv := &kvServer{&s}
	method := func(name string, h rawHandler) streamMethod {
		return streamMethod{&grpc.UnaryServerInfo{FullMethod: name}, h.unary}
	}
	return &callStreams{interceptor: i, methods: [...]streamMethod{
		callstream.Range:       method(pb.KV_Range_FullMethodName, kv.rangeKeys),
		callstream.Put:         method(pb.KV_Put_FullMethodName, waiting(kv.put)),
		callstream.DeleteRange: method(pb.KV_DeleteRange_FullMethodName, waiting(kv.deleteRange)),
		callstream.Txn:         method(pb.KV_Txn_FullMethodName, waiting(kv.txn)),
	}}
}

func callStreamDesc(c *callStreams) *grpc.ServiceDesc {
	return withStream(serviceOf(callstream.Service), callstream.Stream, manyRequests, c.serve)
}

// serve handles the calls of one stream until the client closes it or the server stops. Calls that
// have begun are finished first.
func (c *callStreams) serve(st grpc.ServerStream) error {
	from, _ := access.Source(st.Context())
	leave, ok := c.open.enter(from, maxCallStreams, math.MaxInt)
	if !ok {
		return wire.OverloadCallStreams
	}
	defer leave()
	// The server reads no more calls until it has sent answers.
	cfg := &c.interceptor.cfg
	places := min(uint32(cfg.Memory.StreamCalls()),
		cmp.Or(cfg.Connections.MaxStreams, math.MaxUint32))
	// The context of st ends when the server stops. That of the calls must not.
	ends, reason := st.Context().Done(), st.Context().Err
	st = st.(*countedStream).ServerStream
	calls := &streamCalls{callStreams: c, ctx: st.Context(), st: st,
		places: make(chan struct{}, places), ends: ends, ended: make(chan struct{}),
		next: make(chan callstream.Call)}
	if err := st.SendMsg(answers{}); err != nil {
		return err
	}
	rpc.SendDirectly(st) // answer gathers what is ready
	received := make(chan error, 1)
	go func() { received <- calls.receive() }()
	err := calls.handleUntil(received)
	if err == errStreamEnded {
		err = status.FromContextError(reason()).Err() // the interceptor knows if the server stops
	}
	calls.end()
	if err == io.EOF {
		return nil
	}
	return err
}

// streamCalls has the calls of one stream.
type streamCalls struct {
	*callStreams
	ctx    context.Context
	st     grpc.ServerStream
	places chan struct{}        // an element for each call without a sent answer
	ends   <-chan struct{}      // closed when the server stops, or the client has gone
	ended  chan struct{}        // closed when no more calls may begin
	next   chan callstream.Call // to the goroutine of the stream, while that has no call

	begin sync.RWMutex // held for reading while a call begins
	busy  sync.WaitGroup

	send sync.Mutex // held while a message is sent

	mu      sync.Mutex
	buf     []byte // answers that wait
	n       int    // number of them
	sending bool   // a goroutine sends them
}

// handleUntil handles one call at a time, until the stream ends. Its stack has grown already, while
// a new goroutine would spend a quarter of its time on that.
func (s *streamCalls) handleUntil(received <-chan error) error {
	for {
		select {
		case call := <-s.next:
			s.handle(call)
		case err := <-received:
			return err
		case <-s.ends:
			return errStreamEnded
		}
	}
}

// end waits until the calls that have begun have their answers.
func (s *streamCalls) end() {
	s.begin.Lock()
	close(s.ended)
	s.begin.Unlock()
	s.busy.Wait()
}

func (s *streamCalls) receive() error {
	for {
		message := new(raw)
		if err := s.st.RecvMsg(message); err != nil {
			return err
		}
		if len(message.b) > callstream.MaxMessage {
			return status.Errorf(codes.ResourceExhausted,
				"cairn: a message on a stream of calls has at most %d bytes", callstream.MaxMessage)
		}
		if err := callstream.Calls(message.b, s.start); err != nil {
			if err == errStreamEnded {
				return err
			}
			return status.Error(codes.InvalidArgument, err.Error())
		}
	}
}

var errStreamEnded = status.Error(codes.Unavailable, "cairn: the stream of calls has ended")

// start begins a call when there is a place for it.
func (s *streamCalls) start(call callstream.Call) error {
	select {
	case s.places <- struct{}{}:
	case <-s.ends:
		return errStreamEnded
	case <-s.ended:
		return errStreamEnded
	}
	s.begin.RLock()
	defer s.begin.RUnlock()
	select {
	case <-s.ends: // handleUntil may be busy with a call
		return errStreamEnded
	case <-s.ended:
		return errStreamEnded
	default:
	}
	call.Request = bytes.Clone(call.Request) // a call that waits must not hold the whole message
	select {
	case s.next <- call:
	default:
		s.spawn(call)
	}
	return nil
}

// spawn is a function of its own, so that only a call with a new goroutine moves to the heap.
func (s *streamCalls) spawn(call callstream.Call) { s.busy.Go(func() { s.handle(call) }) }

func (s *streamCalls) handle(call callstream.Call) {
	m := &s.methods[call.Method]
	resp, err := s.interceptor.unary(s.ctx, &raw{call.Request}, m.info, m.handle)
	if err != nil {
		st := status.Convert(err)
		s.answer(func(b []byte) []byte {
			return callstream.AppendError(b, call.ID, uint32(st.Code()), st.Message())
		})
		return
	}
	f := resp.(*wire.Frame)
	if f.Size > ownMessage {
		s.sendAlone(prefixed(callstream.AppendAnswer(nil, call.ID, f.Size), f))
		return
	}
	s.answer(func(b []byte) []byte {
		return f.AppendTo(callstream.AppendAnswer(b, call.ID, f.Size))
	})
}

// sendAlone sends a long answer. It may be part of the memory of the database.
func (s *streamCalls) sendAlone(f *wire.Frame) {
	s.send.Lock()
	_ = s.st.SendMsg(f) // after an error the client has gone
	s.send.Unlock()
	<-s.places
}

// answer adds an answer to those that wait. If no other goroutine sends them, this one does.
func (s *streamCalls) answer(add func([]byte) []byte) {
	s.mu.Lock()
	if s.buf == nil {
		s.buf = callstream.NewBuffer()
	}
	s.buf = add(s.buf)
	s.n++
	if s.sending {
		s.mu.Unlock()
		return
	}
	s.sending = true
	s.mu.Unlock()
	if len(s.places) > 1 {
		runtime.Gosched() // other calls of the same batch have their results now, too
	}
	for {
		s.mu.Lock()
		b, n := s.buf, s.n
		s.buf, s.n = nil, 0
		s.sending = n > 0
		s.mu.Unlock()
		if n == 0 {
			return
		}
		s.send.Lock()
		_ = s.st.SendMsg(answers{b}) // after an error the client has gone
		s.send.Unlock()
		for range n {
			<-s.places
		}
	}
}

// answers is an encoded message with answers.
type answers struct{ b []byte }
