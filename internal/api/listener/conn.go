package listener

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/base/rawio"
)

// Conn is the connection of a client, with or without TLS. Servers see no other type.
type Conn struct {
	net.Conn // raw, or TLS on top of it

	mu     sync.Mutex // guards Conn and closed: Close may come from another goroutine
	closed bool       // Close has begun
	socket net.Conn
	raw    *rawio.Conn         // the socket, for all reads and writes
	state  tls.ConnectionState // zero without TLS
	head   []byte              // bytes that Peek has read, and Read returns next
	addr   *Address
	logs   *logs
	broken atomic.Bool // a read or a write has failed

	http2   atomic.Bool // the client speaks HTTP/2
	onEvict atomic.Pointer[func(reason string)]
	bodies  memory.Meter // of all HTTP requests over HTTP/2
	mixed   bool         // the client has offered HTTP/1.1 in the TLS handshake
	pages   *HTTPServer  // serves the HTTP/2 streams that are not gRPC; may be nil

	busy    atomic.Int32 // number of requests that are being answered
	active  atomic.Int64 // time of the last read, in nanoseconds since epoch
	leaving bool         // the connection was asked to end; guarded by Places
	share   string       // name of the client, whose share of places this connection counts for
}

// epoch is the time from which activity is counted.
var epoch = time.Now()

func now() int64 { return int64(time.Since(epoch)) }

// NewConn makes a Conn from a socket. The kernel ends the connection when the client has
// acknowledged nothing for the given time. 0 stands for the setting of the kernel.
func NewConn(socket net.Conn, unacknowledged time.Duration) (*Conn, error) {
	raw := rawio.Wrap(socket)
	c := &Conn{Conn: raw, socket: socket, raw: raw, share: shareOf(socket.RemoteAddr()),
		logs: noLogs}
	c.addr = &Address{Addr: socket.RemoteAddr(), conn: c}
	c.active.Store(now())
	return c, c.setUnacknowledged(unacknowledged)
}

func (c *Conn) setUnacknowledged(d time.Duration) error {
	if tcp, ok := c.socket.(*net.TCPConn); ok && d > 0 {
		if err := setUserTimeout(tcp, d); err != nil && !errors.Is(err, net.ErrClosed) {
			return err
		}
	}
	return nil
}

// LimitUnsent makes Write wait while the kernel has about this many bytes that it cannot send yet.
// Bytes on their way do not count, so a long link stays full. The server of package rpc calls it.
func (c *Conn) LimitUnsent(bytes int) error {
	if tcp, ok := c.socket.(*net.TCPConn); ok {
		return setUnsent(tcp, bytes)
	}
	return nil
}

// Peek waits for the first n bytes, and returns them without removing them. It may return more
// bytes.
func (c *Conn) Peek(n int) ([]byte, error) {
	for len(c.head) < n {
		b := make([]byte, max(peekBytes, 2*n))
		m, err := c.Conn.Read(b)
		c.head = append(c.head, b[:m]...)
		if m == 0 && err != nil {
			c.failed(err)
			return c.head, err
		}
	}
	return c.head, nil
}

// peekBytes is enough for the preface and the settings of every HTTP/2 client.
const peekBytes = 512

// Taken removes and returns the bytes that Peek has read. The caller continues to read from
// there.
func (c *Conn) Taken() []byte {
	b := c.head
	c.head = nil
	return b
}

// Secure performs the TLS handshake. After that, the connection is encrypted.
func (c *Conn) Secure(cfg *tls.Config, within time.Duration) error {
	below := &Conn{Conn: c.raw, socket: c.socket, head: c.head, addr: c.addr, logs: noLogs}
	s := tls.Server(below, cfg)
	if err := c.SetDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	if err := s.Handshake(); err != nil {
		return err
	}
	c.mu.Lock()
	c.Conn = s
	c.mu.Unlock()
	c.head, c.state = nil, s.ConnectionState()
	return c.SetDeadline(time.Time{})
}

// replace continues with the connection that f makes of the present one.
func (c *Conn) replace(f func(net.Conn) (net.Conn, error)) error {
	next, err := f(c.Conn)
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.Conn = next
	c.mu.Unlock()
	return nil
}

// Return puts bytes back, so that they are read again.
func (c *Conn) Return(b []byte) { c.head = append(append([]byte(nil), b...), c.head...) }

// ConnectionState returns the state of TLS. Its field HandshakeComplete is false without TLS.
func (c *Conn) ConnectionState() tls.ConnectionState { return c.state }

// Client returns the name of the client, and whether it has offered HTTP/1.1 in the TLS handshake.
// Only a proxy does that and then sends gRPC.
func (c *Conn) Client() (name string, proxy bool) { return c.share, c.mixed }

// RemoteAddr is an *Address.
func (c *Conn) RemoteAddr() net.Addr { return c.addr }

func (c *Conn) Read(p []byte) (n int, err error) {
	if len(c.head) > 0 {
		n = copy(p, c.head)
		if c.head = c.head[n:]; len(c.head) == 0 {
			c.head = nil
		}
	} else {
		n, err = c.Conn.Read(p)
	}
	if n > 0 {
		c.active.Store(now())
	}
	if err != nil {
		c.failed(err)
	}
	return n, err
}

func (c *Conn) Write(p []byte) (n int, err error) {
	n, err = c.Conn.Write(p)
	if err != nil {
		c.failed(err)
	}
	return n, err
}

// WriteBuffers writes several buffers with as few system calls as possible.
func (c *Conn) WriteBuffers(b *net.Buffers) (int64, error) {
	if raw, plain := c.Conn.(*rawio.Conn); plain {
		return raw.WriteBuffers(b)
	}
	return b.WriteTo(c.Conn)
}

// Raw returns the connection below TLS. It lets a caller of Write avoid the wait for a full socket.
func (c *Conn) Raw() *rawio.Conn { return c.raw }

// CloseWrite ends the data to the client. The client can still read everything that was sent, and
// send more.
func (c *Conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// SetDeadline sets the time limit of reads and writes.
func (c *Conn) SetDeadline(t time.Time) error { return c.setDeadline(t, net.Conn.SetDeadline) }

// SetWriteDeadline sets the time limit of writes.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	return c.setDeadline(t, net.Conn.SetWriteDeadline)
}

// setDeadline fails after Close has begun. TLS then sends the client a last message, and limits the
// time for it. Without that limit, Close would wait for ever for a client that does not read.
func (c *Conn) setDeadline(t time.Time, set func(net.Conn, time.Time) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	return set(c.Conn, t)
}

// Busy adds to the number of requests that are being answered. When places are short, a
// connection without requests is closed first.
func (c *Conn) Busy(more int) { c.busy.Add(int32(more)) }

// Dismiss closes a connection that is rejected. It first reads what the client has sent:
// otherwise the kernel would reset the connection, and the client would not learn the reason,
// such as a missing certificate.
func (c *Conn) Dismiss() {
	if half, ok := c.socket.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil &&
		c.socket.SetReadDeadline(time.Now().Add(dismissWithin)) == nil {
		_, _ = io.CopyN(io.Discard, c.socket, dismissBytes)
	}
	_ = c.Close()
}

const (
	dismissWithin = 500 * time.Millisecond
	dismissBytes  = 16 << 10
)

// Address is the address of a client. gRPC shows handlers the address of their connection, but
// neither the connection nor its end. So the address gives access to both.
type Address struct {
	net.Addr
	conn   *Conn
	format sync.Once
	text   string

	mu    sync.Mutex
	ended bool
	then  map[*func()]struct{}
}

// String is cheap: each write asks for it.
func (a *Address) String() string {
	a.format.Do(func() { a.text = a.Addr.String() })
	return a.text
}

// Busy adds to the number of open streams.
func (a *Address) Busy(more int) { a.conn.Busy(more) }

// OnEnd registers a function that is called when the connection ends. If it has ended, the
// function is called at once. forget unregisters it.
func (a *Address) OnEnd(f func()) (forget func()) {
	a.mu.Lock()
	ended := a.ended
	if !ended {
		if a.then == nil {
			a.then = map[*func()]struct{}{}
		}
		a.then[&f] = struct{}{}
	}
	a.mu.Unlock()
	if ended {
		f()
	}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.then, &f)
	}
}

func (a *Address) end() {
	a.mu.Lock()
	then := a.then
	a.ended, a.then = true, nil
	a.mu.Unlock()
	for f := range then { // in any order
		(*f)()
	}
}
