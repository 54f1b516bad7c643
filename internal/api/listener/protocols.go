package listener

import (
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// preface is what an HTTP/2 client sends first.
	preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	// methodBytes are enough to tell the preface from every HTTP/1 method.
	methodBytes = 3
	// mostSettingsBytes limits the first frame of an HTTP/2 client. The settings of every client
	// fit.
	mostSettingsBytes = 480
	// firstBytesWithin limits the time until a client has shown its protocol.
	firstBytesWithin = 10 * time.Second
	// queueLength is how many connections may wait for a server to accept them.
	queueLength = 128
)

// Protocols divides the connections of a Listener by their first bytes: HTTP/2 is for the gRPC
// server, and the rest is HTTP/1. Both servers accept their connections from here.
type Protocols struct {
	// Bodies limits the memory of gRPC requests that are still arriving.
	Bodies *Budget
	// Ready delays gRPC connections until it is closed: a client that gets no answer yet tries
	// another member.
	Ready <-chan struct{}
	// Pages, if it is set, answers the HTTP/2 streams that are not gRPC.
	Pages *HTTPServer
	// OnlyHTTP refuses gRPC.
	OnlyHTTP bool
	// HTTP1, if it is set, serves the HTTP/1 connections instead of the server that accepts from
	// HTTP.
	HTTP1 func(*Conn)

	listener *Listener
	grpc     *queue
	mixed    *queue
	http     *queue
}

// Protocols returns the protocols of a listener. The caller may set the exported fields, starts the
// servers, and then calls Run.
func (l *Listener) Protocols() *Protocols {
	return &Protocols{listener: l, grpc: newQueue(l.Addr()), mixed: newQueue(l.Addr()),
		http: newQueue(l.Addr())}
}

// GRPC is where the gRPC server accepts its connections.
func (p *Protocols) GRPC() net.Listener { return p.grpc }

// Mixed has the HTTP/2 connections of clients that also speak HTTP/1.1: browsers, curl, proxies. It
// needs a server that serves pages beside gRPC. Without Pages, it has no connections.
func (p *Protocols) Mixed() net.Listener { return p.mixed }

// HTTP is where the HTTP/1 server accepts its connections.
func (p *Protocols) HTTP() net.Listener { return p.http }

// AddHTTP gives a connection to the HTTP/1 server.
func (p *Protocols) AddHTTP(c *Conn) { p.http.add(c) }

// Run accepts connections until the listener is closed.
func (p *Protocols) Run() error {
	defer p.grpc.Close()
	defer p.mixed.Close()
	defer p.http.Close()
	return p.listener.accept(p.route)
}

// route reads the first bytes of a connection and returns the function that serves it.
func (p *Protocols) route(c *Conn) (serve func(), err error) {
	if err := c.SetReadDeadline(time.Now().Add(firstBytesWithin)); err != nil {
		return nil, err
	}
	b, err := c.Peek(methodBytes)
	if err != nil {
		return nil, err
	}
	if string(b[:methodBytes]) == preface[:methodBytes] {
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
	if err := awaitSettings(c); err != nil {
		return nil, err
	}
	c.HTTP2(p.Bodies)
	if c.pages = p.Pages; c.mixed && c.pages != nil {
		return func() { p.mixed.add(c) }, nil // probes must not wait until the member is ready
	}
	return func() {
		<-p.Ready
		p.grpc.add(c)
	}, nil
}

// awaitSettings waits for the first frame of an HTTP/2 client. A gRPC server that waits for this
// frame cannot be stopped.
func awaitSettings(c *Conn) error {
	b, err := c.Peek(len(preface) + frameHead)
	if err != nil {
		return err
	}
	length := frameLength(b[len(preface):])
	if length > mostSettingsBytes {
		return errors.New("cairn: the first frame is no settings frame")
	}
	_, err = c.Peek(len(preface) + frameHead + length)
	return err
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
