package client

import (
	"context"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire/callstream"
)

// A client that makes many calls sends the short ones over one stream to each server, which costs
// much less than a call of gRPC for each. The choice of the server, the checks of its health and
// the repetition of failed calls stay the same.
//
// docs/decisions/network.md#short-calls-share-a-stream lists the cases in which calls of gRPC
// remain.

const (
	callsBefore = 16               // calls to a server, after which the client opens the stream
	streamIdle  = 30 * time.Second // without calls, after which the client closes it
	openTimeout = 5 * time.Second
)

// callStreams chooses the stream for each call.
type callStreams struct {
	c      *Client
	picker atomic.Pointer[picker] // the one that gRPC uses now
	next   atomic.Uint32
}

// newCallStreams returns nil if the configuration needs a call of gRPC for each request:
// interceptors have to see it, or gRPC has to check its size.
func newCallStreams(c *Client) *callStreams {
	for _, option := range c.cfg.DialOptions {
		if _, blind := option.(callstream.Blind); !blind {
			return nil
		}
	}
	if c.cfg.MaxCallSendMsgSize < callstream.MaxMessage ||
		c.cfg.MaxCallRecvMsgSize < defaultMaxRecvBytes {
		return nil
	}
	return &callStreams{c: c}
}

// call sends a request over a stream. It returns false if the call must go another way. round is
// that of the token with which the server has got the request.
func (s *callStreams) call(ctx context.Context, method string, req, reply any) (
	sent bool, round uint64, err error) {
	if s == nil {
		return false, 0, nil
	}
	number := streamMethod(method, req)
	if number == 0 {
		return false, 0, nil
	}
	size := proto.Size(req.(proto.Message))
	if size > callstream.MaxRequest || ctx.Err() != nil {
		return false, 0, nil
	}
	if _, has := metadata.FromOutgoingContext(ctx); has {
		return false, 0, nil
	}
	p := s.picker.Load()
	if p == nil || len(p.ready) == 0 {
		return false, 0, nil
	}
	to := p.choose(s.next.Add(1)).server
	st := to.calls.Load()
	if st == nil {
		s.consider(to)
		return false, 0, nil
	}
	if _, round := s.c.tokens.current(); round != st.round {
		st.retire() // it has an old token
		return false, 0, nil
	}
	done := s.c.servers.begin(to, false)
	err = st.call(ctx, number, req.(proto.Message), size, reply.(proto.Message))
	done(balancer.DoneInfo{Err: err})
	return err != errNotBegun, st.round, err
}

// onlyDefaults reports whether a call has no options of its own, which a stream could not follow.
// gRPC puts the default options first.
func (c *Client) onlyDefaults(opts []grpc.CallOption) bool {
	for _, o := range opts[min(len(opts), len(c.callOptions)):] {
		if _, ok := o.(grpc.StaticMethodCallOption); !ok { // generated code adds it
			return false
		}
	}
	return true
}

// streamMethod returns the number of a method in package callstream, or 0 if the request or its
// response may be long.
func streamMethod(method string, req any) uint8 {
	switch r := req.(type) {
	case *pb.PutRequest:
		if method == pb.KV_Put_FullMethodName && !r.PrevKv {
			return callstream.Put
		}
	case *pb.RangeRequest:
		if method == pb.KV_Range_FullMethodName && len(r.RangeEnd) == 0 {
			return callstream.Range
		}
	case *pb.DeleteRangeRequest:
		if method == pb.KV_DeleteRange_FullMethodName && !r.PrevKv {
			return callstream.DeleteRange
		}
	case *pb.TxnRequest:
		if method == pb.KV_Txn_FullMethodName && short(r.Success) && short(r.Failure) &&
			!onlyScans(r) {
			return callstream.Txn
		}
	}
	return 0
}

// short reports whether operations return at most one value each.
func short(ops []*pb.RequestOp) bool {
	for _, op := range ops {
		switch r := op.GetRequest().(type) {
		case *pb.RequestOp_RequestRange:
			if len(r.RequestRange.GetRangeEnd()) > 0 && r.RequestRange.GetLimit() != 1 {
				return false
			}
		case *pb.RequestOp_RequestDeleteRange:
			if r.RequestDeleteRange.GetPrevKv() {
				return false
			}
		case *pb.RequestOp_RequestTxn:
			if !short(r.RequestTxn.GetSuccess()) || !short(r.RequestTxn.GetFailure()) {
				return false
			}
		}
	}
	return true
}

// onlyScans reports whether a transaction writes nothing, and visits a range of keys. That can take
// long, and the server stops such work only for a call of gRPC whose caller has left.
func onlyScans(t *pb.TxnRequest) bool {
	scans, writes := workOf(t)
	return scans && !writes
}

func workOf(t *pb.TxnRequest) (scans, writes bool) {
	for _, c := range t.GetCompare() {
		scans = scans || len(c.GetRangeEnd()) > 0
	}
	for _, branch := range [...][]*pb.RequestOp{t.GetSuccess(), t.GetFailure()} {
		for _, op := range branch {
			switch r := op.GetRequest().(type) {
			case *pb.RequestOp_RequestRange:
				scans = scans || len(r.RequestRange.GetRangeEnd()) > 0
			case *pb.RequestOp_RequestTxn:
				s, w := workOf(r.RequestTxn)
				scans, writes = scans || s, writes || w
			default:
				writes = true
			}
		}
	}
	return scans, writes
}

// consider opens the stream to a server when there have been enough calls.
func (s *callStreams) consider(to *server) {
	if to.plain.Add(1) != callsBefore {
		return
	}
	s.c.own(func() {
		err := s.open(to)
		s.c.logger().Debug("the call stream has ended", "endpoint", to.addr, "error", err)
		if status.Code(err) != codes.Unimplemented {
			to.plain.Store(0) // try again
		}
	})
}

// open opens the stream to a server, and carries its answers until it ends.
func (s *callStreams) open(to *server) error {
	ctx, cancel := context.WithCancel(context.WithValue(s.c.ctx, onlyTo{}, to))
	defer cancel()
	slow := time.AfterFunc(openTimeout, cancel)
	defer slow.Stop()
	_, round := s.c.tokens.current()
	grpcStream, err := s.c.conn.NewStream(ctx,
		&grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, callstream.Method,
		grpc.ForceCodecV2(streamCodec{}), grpc.WaitForReady(false))
	if err != nil {
		return err
	}
	var hello message
	if err := grpcStream.RecvMsg(&hello); err != nil {
		return err
	}
	if !slow.Stop() {
		return context.DeadlineExceeded
	}
	st := &callStream{grpc: grpcStream, to: to, round: round, wake: make(chan struct{}, 1),
		sent: make(chan struct{})}
	to.calls.Store(st)
	go st.send()
	err = st.receive()
	st.end(err)
	cancel()
	<-st.sent
	return err
}

// callStream is the stream to one server.
type callStream struct {
	grpc  grpc.ClientStream
	to    *server
	round uint64        // of the token that the stream has
	wake  chan struct{} // one element: there are calls to send
	sent  chan struct{} // closed when send has returned

	mu      sync.Mutex
	buf     []byte    // calls that wait to be sent
	waiting []*caller // by the ID of the call, nil for a free ID or a caller that has left
	free    []int     // IDs without a call
	awake   bool      // send has been told about the calls in buf
	retired bool      // no more calls may begin
	used    bool      // since the last look of send
	// abandoned counts the open calls whose callers have left. They hold places at the server, and
	// a new call must not wait behind them.
	abandoned int
}

// caller waits for an answer.
type caller struct {
	done   chan struct{} // one element: the answer is there
	answer callstream.Answer
	err    error // the stream has ended without an answer
}

var callers = sync.Pool{New: func() any { return &caller{done: make(chan struct{}, 1)} }}

// call sends a request of size bytes, and waits for its answer.
func (s *callStream) call(ctx context.Context, method uint8, req proto.Message, size int,
	reply proto.Message) error {
	w := callers.Get().(*caller)
	id, err := s.begin(w, method, req, size)
	if err != nil {
		callers.Put(w)
		return err
	}
	select {
	case <-w.done:
	case <-ctx.Done():
		if s.leave(id, w) {
			callers.Put(w)
			return status.FromContextError(ctx.Err()).Err()
		}
		<-w.done // the answer has come in the meantime
	}
	a, err := w.answer, w.err
	w.answer, w.err = callstream.Answer{}, nil
	callers.Put(w)
	switch {
	case err != nil:
		return err
	case a.Code != 0:
		return status.Error(codes.Code(a.Code), a.Message)
	}
	if err := proto.Unmarshal(a.Response, reply); err != nil {
		return status.Error(codes.Internal, err.Error())
	}
	return nil
}

// begin adds a request to those that wait to be sent.
func (s *callStream) begin(w *caller, method uint8, req proto.Message, size int) (int, error) {
	s.mu.Lock()
	if s.retired || s.abandoned > 0 || len(s.buf) > callstream.MaxMessage-2*callstream.MaxRequest {
		s.mu.Unlock()
		return 0, errNotBegun
	}
	id := len(s.waiting)
	if n := len(s.free); n > 0 {
		id, s.free = s.free[n-1], s.free[:n-1]
		s.waiting[id] = w
	} else {
		s.waiting = append(s.waiting, w)
	}
	if s.buf == nil {
		s.buf = callstream.NewBuffer()
	}
	begin := len(s.buf)
	s.buf = callstream.AppendCall(s.buf, uint64(id), method, size)
	head := len(s.buf)
	var err error
	s.buf, err = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(s.buf, req)
	if err != nil || len(s.buf)-head != size { // the caller changes the request: gRPC reports it
		s.buf = s.buf[:begin]
		s.forget(id)
		s.mu.Unlock()
		return 0, errNotBegun
	}
	wake := !s.awake
	s.awake, s.used = true, true
	s.mu.Unlock()
	if wake {
		s.wake <- struct{}{}
	}
	return id, nil
}

// errNotBegun says that the server has not begun a call. The client makes a call of gRPC instead.
var errNotBegun = status.Error(codes.Unavailable, "the stream takes no calls")

// forget frees an ID. The caller holds s.mu.
func (s *callStream) forget(id int) {
	s.waiting[id] = nil
	s.free = append(s.free, id)
}

// leave makes w leave without an answer. It returns false if the answer is there. The ID stays in
// use until the server has answered.
func (s *callStream) leave(id int, w *caller) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting[id] != w {
		return false
	}
	s.waiting[id] = nil
	s.abandoned++
	return true
}

// send sends the calls that have gathered, until the stream ends.
func (s *callStream) send() {
	defer close(s.sent)
	idle := time.NewTicker(streamIdle)
	defer idle.Stop()
	for {
		select {
		case <-s.wake:
		case <-s.grpc.Context().Done():
			return
		case <-idle.C:
			s.mu.Lock()
			unused := !s.used
			s.used = false
			s.mu.Unlock()
			if unused {
				s.retire()
			}
			continue
		}
		runtime.Gosched() // other goroutines are about to add calls
		s.mu.Lock()
		b := s.buf
		s.buf, s.awake = nil, false
		retired := s.retired
		s.mu.Unlock()
		if len(b) > 0 && s.grpc.SendMsg(calls{b}) != nil {
			return // receive has the error
		}
		if retired {
			_ = s.grpc.CloseSend()
			return
		}
	}
}

// retire lets the calls that have begun finish, and ends the stream then. s may be nil.
func (s *callStream) retire() {
	if s == nil {
		return
	}
	s.mu.Lock()
	wake := !s.awake && !s.retired
	s.retired, s.awake = true, true
	s.mu.Unlock()
	s.to.calls.CompareAndSwap(s, nil)
	if wake {
		s.wake <- struct{}{}
	}
}

// receive gives the answers to their callers, until the stream ends.
func (s *callStream) receive() error {
	for {
		var m message
		if err := s.grpc.RecvMsg(&m); err != nil {
			return err
		}
		s.mu.Lock()
		err := callstream.Answers(m.b, s.deliver)
		s.mu.Unlock()
		if err != nil {
			return err
		}
	}
}

func (s *callStream) deliver(a callstream.Answer) {
	if a.ID >= uint64(len(s.waiting)) {
		return
	}
	w := s.waiting[a.ID]
	s.forget(int(a.ID))
	if w == nil {
		s.abandoned--
		return
	}
	w.answer = a
	w.done <- struct{}{}
}

// end gives an error to all callers that wait. If the stream has broken, nobody knows whether their
// calls have taken effect.
func (s *callStream) end(err error) {
	s.to.calls.CompareAndSwap(s, nil)
	switch {
	case err == io.EOF || isMessage(err, rpctypes.ErrGRPCStopped):
		err = errNotBegun
	case isCut(err): // unaryRetry counts these errors
	case status.Code(err) != codes.Canceled: // Canceled: the client is closed
		err = status.Error(codes.Unavailable,
			"the stream of calls has ended: "+status.Convert(err).Message())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retired = true
	for i, w := range s.waiting {
		if w != nil {
			s.waiting[i] = nil
			w.err = err
			w.done <- struct{}{}
		}
	}
}

// calls is a message to a server, message one from it. They are encoded already.
type (
	calls   struct{ b []byte }
	message struct{ b []byte }
)

// streamCodec leaves messages as they are.
type streamCodec struct{}

func (streamCodec) Name() string { return "proto" }

func (streamCodec) Marshal(v any) (mem.BufferSlice, error) {
	return callstream.Message(v.(calls).b), nil
}

func (streamCodec) Unmarshal(data mem.BufferSlice, v any) error {
	v.(*message).b = data.Materialize()
	return nil
}
