package rpc

import (
	"cmp"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// guarded is a connection of package listener.
type guarded interface {
	// Page returns the handler for a stream that is no call of gRPC, or nil.
	Page() http.Handler
	// Client returns the name of the client, and whether it is known to be a proxy.
	Client() (name string, proxy bool)
	// OnEvict registers the function that ends the connection when another one needs its place.
	OnEvict(end func(reason string))
}

// page is an HTTP request that is no call of gRPC. Proxies send both kinds on one connection. It is
// the body of the request, and with page_response.go its http.ResponseWriter.
type page struct {
	stream  *stream
	handler http.Handler
	request *http.Request

	// These fields belong to the handler.
	header   http.Header
	status   int           // 0 until WriteHeader
	fields   http.Header   // header at that time; nil when it is sent
	buf      []byte        // of the response; less than a frame
	building chan struct{} // conn.building or conn.probing, while the page has a place there

	// conn.mu guards the fields below.
	missing      int64 // bytes of the body; negative without a length
	mustContinue bool  // the client waits for status 100
	bodyClosed   bool
	readBy       time.Time
	writeBy      time.Time
}

// isCall reports whether the headers are those of a gRPC call.
func (r *requestHeaders) isCall() bool {
	return slices.ContainsFunc(r.fields, func(f hpack.HeaderField) bool {
		return f.Name == "content-type" && isGRPC(f.Value)
	})
}

// openPage makes a page of a new stream. It reports false if the connection serves no pages.
func (c *conn) openPage(s *stream) bool {
	handler := c.guard.Page()
	if handler == nil {
		return false
	}
	if c.building == nil {
		c.building, c.probing = make(chan struct{}, maxBuilding), make(chan struct{}, maxBuilding)
	}
	s.clientDone, s.call.values = c.request.endStream, &sharedValues{Context: c.request.peer}
	r := c.request.httpRequest()
	switch {
	case r == nil:
		c.resetStream(s, http2.ErrCodeProtocol)
	case c.pages >= ownPages && c.server.pages.Load() >= maxPages:
		c.resetStream(s, http2.ErrCodeRefusedStream)
	default:
		r.RemoteAddr = c.socket.RemoteAddr().String()
		s.page = &page{stream: s, handler: handler, request: r, header: http.Header{},
			missing:      r.ContentLength,
			mustContinue: strings.EqualFold(r.Header.Get("Expect"), "100-continue")}
		if !s.clientDone {
			r.Body = s.page
		}
		s.mayHaveActed = true
		s.recount()
		c.pages++ // until the handler has returned, also after a reset
		c.server.pages.Add(1)
		c.server.workers.running.Go(s.page.run)
	}
	return true
}

// httpRequest returns the request without its body, or nil if it is malformed (RFC 9113, 8.1.1).
func (r *requestHeaders) httpRequest() *http.Request {
	u, err := url.ParseRequestURI(r.path)
	if err != nil || u.Scheme != "" || !validName(strings.ToLower(r.verb)) {
		return nil
	}
	q := &http.Request{Method: r.verb, URL: u, RequestURI: r.path, Proto: "HTTP/2.0", ProtoMajor: 2,
		Header: make(http.Header, len(r.fields)), Body: http.NoBody}
	for _, f := range r.fields {
		switch {
		case f.Name == ":authority":
			q.Host = f.Value
		case onlyHTTP1(f.Name):
			return nil
		default:
			q.Header.Add(f.Name, f.Value)
		}
	}
	q.Host = cmp.Or(q.Host, q.Header.Get("Host"))
	q.Header.Del("Host")
	if cookies := q.Header["Cookie"]; len(cookies) > 1 {
		q.Header.Set("Cookie", strings.Join(cookies, "; "))
	}
	if r.timed { // the gateway reads it
		q.Header.Set("Grpc-Timeout", r.timeout)
	}
	if lengths := q.Header["Content-Length"]; len(lengths) > 0 {
		n, err := strconv.ParseUint(lengths[0], 10, 63)
		if err != nil || len(lengths) > 1 || r.endStream && n > 0 {
			return nil
		}
		q.ContentLength = int64(n)
	} else if !r.endStream {
		q.ContentLength = -1
	}
	return q
}

// onlyHTTP1 reports whether HTTP/2 forbids a header, besides connection.
func onlyHTTP1(name string) bool {
	switch name {
	case "keep-alive", "proxy-connection", "transfer-encoding", "upgrade":
		return true
	}
	return false
}

func (p *page) run() {
	s, c := p.stream, p.stream.conn
	complete := false
	defer func() {
		if r := recover(); r != nil && r != http.ErrAbortHandler {
			panic(r)
		}
		p.stopBuilding()
		c.server.pages.Add(-1)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.pages--; complete {
			s.finish(statusOK)
		} else {
			c.resetStream(s, http2.ErrCodeInternal)
		}
		c.callWorker()
	}()
	if p.request.Method == http.MethodGet {
		places := c.building
		if isProbe(p.request.URL.Path) {
			places = c.probing
		}
		select {
		case places <- struct{}{}:
			p.building = places
		case <-s.call.Done():
			return
		}
	}
	p.handler.ServeHTTP(p, p.request.WithContext(s.call.complete()))
	complete = p.end() == nil
}

// isProbe reports whether monitoring asks for a page. It must not wait for the slow users of a
// proxy that shares its connection.
func isProbe(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return slices.Contains([]string{"health", "livez", "readyz", "version", "metrics"}, first)
}

func (p *page) stopBuilding() {
	if p.building != nil {
		<-p.building
		p.building = nil
	}
}

// deliver takes bytes of the body.
func (p *page) deliver(b []byte, last bool) {
	s := p.stream
	if p.missing >= 0 {
		if p.missing -= int64(len(b)); p.missing < 0 || last && p.missing > 0 {
			s.conn.resetStream(s, http2.ErrCodeProtocol)
			return
		}
	}
	s.in = append(s.in, b...)
	s.changed.Broadcast()
}

// await waits until ready reports true. Other goroutines may change the deadline meanwhile.
func (p *page) await(deadline *time.Time, ready func() bool) error {
	s := p.stream
	for {
		switch {
		case s.closed || s.result != nil:
			return io.ErrClosedPipe
		case ready():
			return nil
		case deadline.IsZero():
			s.wait()
		case time.Until(*deadline) <= 0:
			return os.ErrDeadlineExceeded
		default:
			t := s.conn.after(time.Until(*deadline), s.changed.Broadcast)
			s.wait()
			t.Stop()
		}
	}
}

// Read implements io.Reader for the body. The window opens as the handler reads.
func (p *page) Read(b []byte) (int, error) {
	s := p.stream
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if p.mustContinue && !s.headerSent && !s.closed {
		p.mustContinue = false
		s.conn.encodeField(":status", "100")
		s.conn.writeFields(s.id, 0)
	}
	err := p.await(&p.readBy, func() bool {
		s.openWindow(1)
		return len(s.in) > 0 || s.clientDone || p.bodyClosed
	})
	switch {
	case err != nil:
		return 0, err
	case p.bodyClosed:
		return 0, http.ErrBodyReadAfterClose
	case len(s.in) == 0:
		return 0, io.EOF
	}
	n := copy(b, s.in)
	if s.in = s.in[n:]; len(s.in) == 0 {
		s.in = nil
	}
	s.recount()
	return n, nil
}

// change calls f with the lock, and wakes the goroutines that wait.
func (p *page) change(f func()) error {
	p.stream.conn.mu.Lock()
	defer p.stream.conn.mu.Unlock()
	f()
	p.stream.changed.Broadcast()
	return nil
}

// Close implements io.Closer for the body.
func (p *page) Close() error { return p.change(func() { p.bodyClosed = true }) }

// SetReadDeadline is for http.ResponseController.
func (p *page) SetReadDeadline(t time.Time) error { return p.change(func() { p.readBy = t }) }

// SetWriteDeadline is for http.ResponseController.
func (p *page) SetWriteDeadline(t time.Time) error { return p.change(func() { p.writeBy = t }) }
