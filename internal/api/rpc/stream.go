package rpc

import (
	"context"
	"encoding/binary"
	"io"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// stream is one call. It implements grpc.ServerStream: one goroutine may receive while another one
// sends, and both may go on after the handler has returned.
type stream struct {
	conn   *conn
	id     uint32
	method *method
	page   *page // instead of a method
	call   callContext
	later  Later // what the handler has returned, or nil

	compressed bool // the requests may be

	// conn.mu guards the fields below.
	changed   sync.Cond   // wakes RecvMsg and SendMsg
	timer     *time.Timer // ends their wait at the deadline; nil until one of them waits
	closed    bool
	returned  bool      // the handler has returned
	grants    grants    // see Owner
	links               // in conn.waiting, and later in output.turns
	nextReady *stream   // in conn.resumable
	receiver  *receiver // nil unless the handler has called EachRequest
	direct    bool      // see SendDirectly

	in         []byte // has come, and RecvMsg has not taken it
	inWindow   int    // bytes that the client may still send, with conn.withheldWindow
	ahead      int    // size of the window beyond the next message; it grows as messages are taken
	wanted     int    // length of in for which RecvMsg waits
	clientDone bool   // the client sends no more
	gotRequest bool

	wholeBytes      int      // the complete messages at the start of in
	arrival         *arrival // of the message behind them, or nil
	unansweredBytes int      // of the largest message since the last response
	unreservedBytes int64    // see recount
	mayHaveActed    bool     // the handler has had a message, or has sent one

	httpStatus string
	header     metadata.MD
	trailer    metadata.MD
	headerSent bool
	queue      mem.BufferSlice // messages that wait for a window or for the socket
	source     Source          // the rest of the last message in queue, or nil
	offset     int             // bytes of queue[0] that are sent
	queued     int             // bytes of queue and source that are not
	credit     int64           // the window for answers, minus output.streamWindow
	result     *status.Status  // nil until the call has ended
}

func newStream(c *conn, id uint32) *stream {
	s := &stream{conn: c, id: id, inWindow: firstWindow, ahead: firstWindow, httpStatus: "200"}
	s.changed.L, s.call.transport = &c.mu, (*transportStream)(s)
	return s
}

var statusOK = status.New(codes.OK, "")

// Later is a response that a unary handler may return before it is known. The call needs no
// goroutine until then.
type Later interface {
	// Notify calls ready once, when Response should be called.
	Notify(ready func())
	// Response returns the outcome of the call. It is called once, also if the client has gone.
	Response() (any, error)
}

// run runs the handler, and sends its result. It releases conn.mu meanwhile.
func (s *stream) run() {
	c, m := s.conn, s.method
	c.mu.Unlock()
	if m.unary == nil {
		s.respond(nil, c.server.runStream(m, s))
		return
	}
	response, err := m.unary(m.service, &s.call, s.RecvMsg, c.server.cfg.Unary)
	if s.later, _ = response.(Later); s.later == nil {
		s.respond(response, err)
		return
	}
	c.server.workers.running.Add(1) // until resume
	s.later.Notify(s.ready)
	c.mu.Lock()
}

func (s *Server) runStream(m *method, st grpc.ServerStream) error {
	if s.cfg.Stream == nil {
		return m.stream(m.service, st)
	}
	return s.cfg.Stream(m.service, st, &m.info, m.stream)
}

// ready lets a worker resume the call.
func (s *stream) ready() {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resumable.push(s)
	c.callWorker()
}

// resume is the rest of run for a Later, or the next step of a receiver.
func (s *stream) resume() {
	if s.receiver != nil {
		s.handleRequest()
		return
	}
	s.conn.mu.Unlock()
	s.respond(s.later.Response())
	s.conn.server.workers.running.Done()
}

// respond ends a call whose handler has returned. It takes conn.mu, and keeps it.
func (s *stream) respond(response any, err error) {
	var answer encoded
	unary := s.method.unary != nil
	if unary && err == nil {
		answer, err = s.conn.server.encode(response)
	}
	result := statusOf(err)
	s.conn.mu.Lock()
	if unary && err == nil {
		_ = s.send(answer) // after an error the client has gone
	}
	s.finish(result)
	s.returned = true
	s.grants.releaseIf(s.closed)
	s.conn.busy--
}

func statusOf(err error) *status.Status {
	if err == nil {
		return statusOK
	}
	if st, ok := status.FromError(err); ok {
		return st
	}
	return status.FromContextError(err)
}

// Context implements grpc.ServerStream.
func (s *stream) Context() context.Context { return &s.call }

// over returns an error if the call has ended.
func (s *stream) over() error {
	if !s.closed && s.result == nil {
		return nil
	}
	return status.FromContextError(s.call.Err()).Err()
}

// wait waits until something has happened to the stream.
func (s *stream) wait() {
	if deadline, ok := s.call.Deadline(); ok && s.timer == nil {
		s.timer = s.conn.after(time.Until(deadline), func() {
			<-s.call.Done() // the error of the context must be DeadlineExceeded
			s.conn.resetStream(s, http2.ErrCodeCancel)
		})
	}
	s.conn.callWorker()
	s.changed.Wait()
}

// fail ends the call with the error of RecvMsg or SendMsg, whatever the handler returns.
func (s *stream) fail(err error) error {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.finish(statusOf(err))
	s.conn.callWorker()
	return err
}

// deliver takes the bytes of a DATA frame. Memory grows with the bytes that have come, never with
// the length that a client announces.
func (s *stream) deliver(b []byte, last bool) {
	s.clientDone = last
	if s.result != nil {
		return
	}
	if s.page != nil {
		s.page.deliver(b, last)
		s.recount()
		return
	}
	if have := len(s.in) + len(b); have > cap(s.in) {
		first := s.in
		if len(first) == 0 {
			first = b
		}
		if size := roomFor(first, have); size > have {
			s.in = append(make([]byte, 0, size), s.in...)
		}
	}
	s.in = append(s.in, b...)
	if s.hasMemory() && len(b) > 0 {
		s.conn.progress.Add(len(b))
	}
	s.findMessages()
	if last {
		s.endArrival()
	}
	s.recount()
	if s.receiver != nil && s.receiver.idle {
		s.awaitRequest()
	} else if last || len(s.in) >= s.wanted {
		s.changed.Broadcast()
	}
}

// roomFor returns the size of the next buffer for a message that begins with first. It halves the
// size of the message until that is at most twice the bytes that have come. So each buffer is twice
// as large as the one before, and the last one fits exactly.
func roomFor(first []byte, have int) int {
	if len(first) < messageHead {
		return 0
	}
	size := messageHead + int64(binary.BigEndian.Uint32(first[1:]))
	for size > 2*int64(have) {
		size = (size + 1) / 2
	}
	return int(size)
}

// openWindow lets the client send until n bytes have come, and the next message.
func (s *stream) openWindow(n int) {
	allowed := len(s.in) + s.inWindow - s.conn.withheldWindow
	if allowed < max(n, s.ahead/2) && s.receiving() && s.mayReceive() {
		more := min(n+s.ahead, maxWindow-firstWindow) - allowed
		s.inWindow += more
		_ = s.conn.frames.WriteWindowUpdate(s.id, uint32(more))
		s.conn.callWorker()
	}
}

// await waits until n bytes have come.
func (s *stream) await(n int) error {
	for s.wanted = n; ; s.wait() {
		if err := s.over(); err != nil {
			return err
		}
		s.openWindow(n)
		switch {
		case len(s.in) >= n:
			return nil
		case s.clientDone && len(s.in) == 0:
			return io.EOF
		case s.clientDone:
			return status.Error(codes.Internal, io.ErrUnexpectedEOF.Error())
		}
	}
}

// nextMessage waits for the next message, and returns it with its head.
func (s *stream) nextMessage() ([]byte, error) {
	if err := s.await(messageHead); err != nil {
		return nil, err
	}
	size := int64(binary.BigEndian.Uint32(s.in[1:]))
	if err := s.conn.server.checkSize(size); err != nil {
		return nil, err
	}
	end := messageHead + int(size)
	if err := s.await(end); err != nil {
		return nil, err
	}
	if flag := s.in[0]; flag > 1 || flag == 1 && !s.compressed {
		return nil, status.Error(codes.Internal,
			"grpc: compressed flag set with identity or empty encoding")
	}
	b, rest := s.in[:end:end], s.in[end:]
	s.in, s.wanted = rest, 0
	s.wholeBytes -= end
	if s.method.info.IsClientStream {
		s.ahead = min(s.ahead+end, maxAhead)
	}
	if len(rest) < end { // a few bytes must not hold the memory of the message
		s.in = append([]byte(nil), rest...)
	}
	return b, nil
}

// nextRequest is nextMessage with the rule for methods that take exactly one request.
func (s *stream) nextRequest() ([]byte, error) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	b, err := s.nextMessage()
	if s.method.info.IsClientStream || s.gotRequest {
		return b, err
	}
	s.gotRequest = true
	problem := "no request message from"
	if err == nil {
		if _, err = s.nextMessage(); err == io.EOF {
			return b, nil
		}
		problem = "multiple request messages for"
	}
	if err != nil && err != io.EOF {
		return nil, err
	}
	return nil, status.Errorf(codes.Internal,
		"cardinality violation: received %s non-client-streaming RPC", problem)
}

// RecvMsg implements grpc.ServerStream.
func (s *stream) RecvMsg(m any) error {
	b, err := s.nextRequest()
	if err == io.EOF {
		return err
	}
	if err == nil {
		b, err = s.conn.server.unpack(b)
	}
	if err == nil {
		err = s.conn.server.decode(b, m)
	}
	if err != nil {
		return s.fail(err)
	}
	return nil
}

// Adopter is a codec that can keep the bytes of a request, which saves a copy.
type Adopter interface {
	// Adopt is Unmarshal for bytes that nobody changes or reuses.
	Adopt(b []byte, message any) error
}

func (s *Server) checkSize(size int64) error {
	if limit := s.cfg.MaxMessageBytes; size > int64(limit) {
		return status.Errorf(codes.ResourceExhausted,
			"grpc: received message larger than max (%d vs. %d)", size, limit)
	}
	return nil
}

func (s *Server) decode(b []byte, m any) error {
	if a, ok := s.cfg.Codec.(Adopter); ok {
		return undecodable(a.Adopt(b, m))
	}
	return undecodable(s.cfg.Codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(b)}, m))
}

// undecodable returns the status for an error of a decoder, or nil.
func undecodable(err error) error {
	if err == nil {
		return nil
	}
	return status.Errorf(codes.Internal, "grpc: failed to unmarshal the received message: %v", err)
}

// Lender is a codec whose messages may be encoded already, which saves allocations.
type Lender interface {
	// Lend returns the bytes of a short message, which nobody changes, or nil if Marshal is needed.
	Lend(message any) []byte
}

// encoded is a response in bytes. One of its fields is set.
type encoded struct {
	lent   []byte
	parts  mem.BufferSlice
	source Source
}

func (m *encoded) size() int {
	if m.source != nil {
		return m.source.Len()
	}
	return len(m.lent) + m.parts.Len()
}

func (m *encoded) free() {
	if m.parts.Free(); m.source != nil {
		m.source.Close()
	}
}

func (s *Server) encode(v any) (m encoded, err error) {
	codec := s.cfg.Codec
	if l, ok := codec.(Lender); ok {
		if m.lent = l.Lend(v); m.lent != nil {
			return m, nil
		}
	}
	if o, ok := codec.(Opener); ok {
		m.source = o.Open(v)
	}
	if m.source == nil {
		m.parts, err = codec.Marshal(v)
	}
	if err != nil {
		return m, status.Errorf(codes.Internal, "grpc: error while marshaling: %v", err)
	}
	if n := m.size(); n > maxSendMessage {
		m.free()
		return m, status.Errorf(codes.ResourceExhausted,
			"trying to send message larger than max (%d vs. %d)", n, maxSendMessage)
	}
	return m, nil
}

// SendMsg implements grpc.ServerStream.
func (s *stream) SendMsg(m any) (err error) {
	var data encoded
	bundle, bundled := m.(*Bundle)
	if !bundled {
		if data, err = s.conn.server.encode(m); err != nil {
			return s.fail(err)
		}
	}
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	for (s.queued >= maxQueued || s.source != nil) && s.over() == nil {
		s.wait()
	}
	if bundled {
		err = s.sendBundle(bundle)
	} else {
		err = s.send(data)
	}
	if s.direct && err == nil {
		s.conn.tryWrite()
	}
	s.conn.callWorker()
	return err
}

var errHeaderSent = status.Error(codes.Internal, "transport: SendHeader called multiple times")

// SetHeader implements grpc.ServerStream.
func (s *stream) SetHeader(md metadata.MD) error { return s.addHeader(md, false) }

// SendHeader implements grpc.ServerStream.
func (s *stream) SendHeader(md metadata.MD) error { return s.addHeader(md, true) }

func (s *stream) addHeader(md metadata.MD, send bool) error {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if err := s.over(); err != nil || len(md) == 0 && !send {
		return err
	}
	if s.headerSent {
		return errHeaderSent
	}
	s.header = metadata.Join(s.header, md)
	if send {
		s.writeHeader()
		s.conn.callWorker()
	}
	return nil
}

// SetTrailer implements grpc.ServerStream.
func (s *stream) SetTrailer(md metadata.MD) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.trailer = metadata.Join(s.trailer, md)
}

// transportStream implements grpc.ServerTransportStream, for functions such as grpc.SetHeader.
type transportStream stream

func (t *transportStream) Method() string                  { return t.method.info.FullMethod }
func (t *transportStream) SetHeader(md metadata.MD) error  { return (*stream)(t).SetHeader(md) }
func (t *transportStream) SendHeader(md metadata.MD) error { return (*stream)(t).SendHeader(md) }

func (t *transportStream) SetTrailer(md metadata.MD) error {
	(*stream)(t).SetTrailer(md)
	return nil
}
