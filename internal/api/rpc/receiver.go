package rpc

import "google.golang.org/grpc"

// Wrapper is a stream that an interceptor has put around another one.
type Wrapper interface{ Unwrap() grpc.ServerStream }

// unwrap returns the stream of this server within st, or nil.
func unwrap(st grpc.ServerStream) *stream {
	for w, ok := st.(Wrapper); ok; w, ok = st.(Wrapper) {
		st = w.Unwrap()
	}
	s, _ := st.(*stream)
	return s
}

// EachRequest calls handle again and again, until it fails. Each call of handle takes one request
// with st.RecvMsg. The channel gets the error. The caller must also watch the context of st: after
// its end, handle might never be called again, or might still be running.
//
// On a stream of this server, a worker calls handle when a request comes. So the requests of one
// read need no goroutine each. Other streams get a goroutine, which ends with the stream.
func EachRequest(st grpc.ServerStream, handle func() error) <-chan error {
	r := &receiver{handle: handle, ended: make(chan error, 1)}
	s := unwrap(st)
	if s == nil {
		go r.loop()
		return r.ended
	}
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.receiver = r
	s.awaitRequest()
	s.conn.callWorker()
	return r.ended
}

// receiver is a call of EachRequest.
type receiver struct {
	handle func() error
	ended  chan error
	idle   bool // handle does not run, and the stream is not in conn.resumable
}

func (r *receiver) loop() {
	for {
		if err := r.handle(); err != nil {
			r.ended <- err
			return
		}
	}
}

// awaitRequest lets a worker handle the next request, as soon as it begins.
func (s *stream) awaitRequest() {
	if s.receiver.idle = len(s.in) == 0 && !s.clientDone; !s.receiver.idle {
		s.conn.resumable.push(s)
	} else if s.over() == nil {
		s.openWindow(messageHead)
	}
}

// handleRequest releases conn.mu meanwhile.
func (s *stream) handleRequest() {
	r := s.receiver
	s.conn.mu.Unlock()
	err := r.handle()
	s.conn.mu.Lock()
	if err != nil {
		r.ended <- err
	} else {
		s.awaitRequest()
	}
}
