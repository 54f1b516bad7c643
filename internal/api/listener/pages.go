package listener

import (
	"context"
	"net/http"
	"runtime/debug"
)

// linkKey is the key of Conn.bodies in the context of a request over HTTP/2.
type linkKey struct{}

// Page returns the handler for an HTTP/2 stream that is no call of gRPC, or nil if there is none.
// The server of package rpc calls it. The handler panics only with http.ErrAbortHandler.
func (c *Conn) Page() http.Handler {
	s := c.pages
	if s == nil {
		return nil
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.beginStream() {
			http.Error(w, "the server is stopping", http.StatusServiceUnavailable)
			return
		}
		defer s.streams.Done()
		c.Busy(1)
		defer c.Busy(-1)
		defer func() {
			if p := recover(); p != nil {
				if p != http.ErrAbortHandler {
					s.ErrorLog.Printf("http2: panic serving %v: %v\n%s", c.addr, p, debug.Stack())
				}
				panic(http.ErrAbortHandler)
			}
		}()
		ctx := context.WithValue(r.Context(), http.LocalAddrContextKey, c.LocalAddr())
		ctx = context.WithValue(ctx, http.ServerContextKey, &s.Server)
		r = r.WithContext(context.WithValue(ctx, linkKey{}, &c.bodies))
		r.TLS = &c.state
		s.Handler.ServeHTTP(w, r)
	})
}

// beginStream counts a request over HTTP/2, unless the server stops.
func (s *HTTPServer) beginStream() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.stopping {
		s.streams.Add(1)
	}
	return !s.stopping
}

// awaitStreams waits for the requests over HTTP/2 until the context ends. After that they end with
// their connections, which belong to the gRPC server.
func (s *HTTPServer) awaitStreams(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		s.streams.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}
