package listener

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// readHeaderWithin limits how long a client may take to send the header of a request.
	readHeaderWithin = 30 * time.Second
	// maxHeadBytes bounds the first line and the header of a request. They are read before anybody
	// knows who sends them, so each connection may take this memory.
	maxHeadBytes = 64 << 10
	// keepAliveWithin limits how long a connection without a request is kept.
	keepAliveWithin = 5 * time.Minute
)

// HTTPServer is an http.Server for the connections of listeners. It knows which connections have
// not sent a request yet: http.Server waits five seconds for those when it stops.
type HTTPServer struct {
	http.Server
	mu     sync.Mutex
	silent map[net.Conn]struct{} // connections without a request so far

	stopping bool
	streams  sync.WaitGroup // requests over HTTP/2
}

// NewHTTPServer makes a server that logs its errors as warnings.
func NewHTTPServer(h http.Handler, log *slog.Logger) *HTTPServer {
	s := &HTTPServer{silent: map[net.Conn]struct{}{}}
	s.Server = http.Server{
		Handler:           withoutEmptyTLS(h),
		ReadHeaderTimeout: readHeaderWithin,
		MaxHeaderBytes:    maxHeadBytes,
		IdleTimeout:       keepAliveWithin,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		ConnState:         s.track,
		Protocols:         new(http.Protocols),
	}
	// The first bytes decide the protocol. net/http would serve HTTP/2 if TLS has agreed on it.
	s.Protocols.SetHTTP1(true)
	return s
}

func (s *HTTPServer) track(c net.Conn, state http.ConnState) {
	if own, ok := c.(*Conn); ok {
		switch state {
		case http.StateActive:
			own.Busy(1)
		case http.StateIdle:
			own.Busy(-1)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if state == http.StateNew {
		s.silent[c] = struct{}{}
	} else {
		delete(s.silent, c)
	}
}

// withoutEmptyTLS removes the TLS state from requests that came without TLS: each Conn has a state.
func withoutEmptyTLS(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && !r.TLS.HandshakeComplete {
			r.TLS = nil
		}
		next.ServeHTTP(w, r)
	})
}

// Stop waits for the requests under way until the context ends, and closes all connections.
func (s *HTTPServer) Stop(ctx context.Context) {
	s.mu.Lock()
	s.stopping = true
	for c := range s.silent {
		_ = c.Close()
	}
	s.mu.Unlock()
	_ = s.Shutdown(ctx)
	s.awaitStreams(ctx)
	_ = s.Close()
}

// ServeHTTP serves all connections over HTTP/1, until the listener is closed.
func (l *Listener) ServeHTTP(s *HTTPServer) error {
	q := newQueue(l.Addr())
	done := make(chan error, 1)
	go func() { done <- s.Serve(q) }()
	err := l.accept(func(c *Conn) (func(), error) { return func() { q.add(c) }, nil })
	_ = q.Close()
	return errors.Join(err, <-done)
}
