package listener

import (
	"bytes"
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// prefaceStart is enough to tell the preface of HTTP/2 from every HTTP/1 method.
	prefaceStart = "PRI"
	// firstBytesWithin limits the time until a client has shown its protocol.
	firstBytesWithin = 10 * time.Second
	// queueLength is how many connections may wait for a server to accept them.
	queueLength = 128
)

// Protocols divides the connections of a Listener by their first bytes: HTTP/2 is for the gRPC
// server, and the rest is HTTP/1. Both servers accept their connections from here.
type Protocols struct {
	// Ready delays gRPC connections until it is closed, so that no client notices a quick start.
	// It may be nil.
	Ready <-chan struct{}
	// DrawsCalls delays the TLS handshakes of gRPC clients until it is closed. It may be nil.
	DrawsCalls <-chan struct{}
	// Pages, if it is set, answers the HTTP/2 streams that are not gRPC.
	Pages *HTTPServer
	// OnlyHTTP refuses gRPC.
	OnlyHTTP bool
	// HTTP1, if it is set, serves the HTTP/1 connections instead of the server that accepts from
	// HTTP.
	HTTP1 func(*Conn)

	listener *Listener
	grpc     *queue
	http     *queue
}

// Protocols returns the protocols of a listener. The caller may set the exported fields, starts the
// servers, and then calls Run.
func (l *Listener) Protocols() *Protocols {
	return &Protocols{listener: l, grpc: newQueue(l.Addr()), http: newQueue(l.Addr())}
}

// GRPC is where the gRPC server accepts its connections.
func (p *Protocols) GRPC() net.Listener { return p.grpc }

// HTTP is where the HTTP/1 server accepts its connections.
func (p *Protocols) HTTP() net.Listener { return p.http }

// AddHTTP gives a connection to the HTTP/1 server.
func (p *Protocols) AddHTTP(c *Conn) { p.http.add(c) }

// Run accepts connections until the listener is closed.
func (p *Protocols) Run() error {
	defer p.grpc.Close()
	defer p.http.Close()
	if !p.OnlyHTTP {
		p.listener.drawsCalls = p.DrawsCalls
	}
	return p.listener.accept(p.route)
}

// route reads the first bytes of a connection and returns the function that serves it.
func (p *Protocols) route(c *Conn) (serve func(), err error) {
	if err := c.SetReadDeadline(time.Now().Add(firstBytesWithin)); err != nil {
		return nil, err
	}
	b, err := c.Peek(len(prefaceStart))
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(b, []byte(prefaceStart)) {
		serve, err = p.routeGRPC(c)
	} else {
		serve = func() { p.http.add(c) }
		if p.HTTP1 != nil {
			serve = func() { p.HTTP1(c) }
		}
	}
	if err != nil {
		return nil, err
	}
	return serve, c.SetReadDeadline(time.Time{})
}

func (p *Protocols) routeGRPC(c *Conn) (serve func(), err error) {
	if p.OnlyHTTP {
		return nil, errors.New("gRPC is served on the addresses of --listen-client-urls")
	}
	c.http2.Store(true)
	c.pages = p.Pages
	return func() {
		if p.Ready != nil && !c.mixed { // probes must not wait until the member is ready
			<-p.Ready
		}
		p.grpc.add(c)
	}, nil
}

// queue is a net.Listener whose connections come from a Listener.
type queue struct {
	addr  net.Addr
	conns chan net.Conn
	once  sync.Once
	quit  chan struct{} // closed by Close
}

func newQueue(a net.Addr) *queue {
	return &queue{addr: a, conns: make(chan net.Conn, queueLength), quit: make(chan struct{})}
}

// add waits until there is space in the queue. It closes the connection if the queue is closed.
func (q *queue) add(c net.Conn) {
	select {
	case q.conns <- c:
	case <-q.quit:
		_ = c.Close()
	}
}

// Accept implements net.Listener.
func (q *queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.quit:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *queue) Close() error {
	q.once.Do(func() { close(q.quit) })
	return nil
}

// Addr implements net.Listener.
func (q *queue) Addr() net.Addr { return q.addr }
