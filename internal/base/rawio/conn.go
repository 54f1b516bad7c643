// Package rawio reads and writes sockets without waking other threads.
//
// Go announces each system call to its scheduler, and in an idle process that wakes the monitor
// thread. A call on a non-blocking socket never waits, so on Linux this package leaves the
// announcement out. A goroutine that has to wait does so in Go's poller, as usual.
//
// A Conn can also write without ever waiting, below TLS. So a goroutine with other duties can send
// a short message itself. The package is not for files: a disk that hangs in a raw call would stop
// the whole process at the next collection.
package rawio

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

const (
	// maxRawRead and maxRawWrite bound one raw call, during which the goroutine cannot be stopped.
	maxRawRead  = 256 << 10
	maxRawWrite = 64 << 10

	// MaxTry is the most that a caller should write in one TryWrite.
	MaxTry = 64 << 10
	// maxRest bounds the bytes that wait for the socket. It leaves room for the records of TLS.
	maxRest = 2 * MaxTry
)

var errRestTooLarge = errors.New("rawio: too many bytes wait for the socket")

// Conn is a connection. Deadlines, Close, errors and EOF are those of the socket.
type Conn struct {
	// An interface: an embedded *net.TCPConn would let net.Buffers and io.Copy overtake the rest.
	net.Conn

	raw syscall.RawConn // nil if the connection has no descriptor that this package can use
	in  transfer
	out transfer

	// out.mu guards these fields.
	trying bool   // inside of TryWrite
	rest   []byte // bytes that Write has accepted, and the socket has not
	lost   error  // why accepted bytes were not sent. No later byte may follow them
}

// transfer is one direction. Its fields carry the arguments of a call, so that none allocates.
type transfer struct {
	mu   sync.Mutex
	buf  []byte
	n    int
	err  error
	call func(fd uintptr) (done bool)
}

// Wrap takes over a connection of any kind. After that, nothing else may write to the socket.
func Wrap(socket net.Conn) *Conn {
	c := &Conn{Conn: socket, raw: descriptorOf(socket)}
	c.in.call, c.out.call = c.readSome, c.writeSome
	return c
}

// descriptorOf accepts only Go's own sockets. A type that embeds one may have a Read of its own.
func descriptorOf(socket net.Conn) syscall.RawConn {
	if !hasCalls {
		return nil
	}
	var raw syscall.RawConn
	switch s := socket.(type) {
	case *net.TCPConn:
		raw, _ = s.SyscallConn() // it fails only for a nil connection
	case *net.UnixConn:
		raw, _ = s.SyscallConn()
	}
	return raw
}

func (c *Conn) Read(b []byte) (int, error) {
	if c.raw == nil || len(b) == 0 {
		return c.Conn.Read(b)
	}
	t := &c.in
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf, t.n, t.err = b[:min(len(b), maxRawRead)], 0, nil
	err := c.raw.Read(t.call)
	t.buf = nil
	if err := c.failure("read", err, t.err); err != nil {
		return 0, err
	}
	if t.n == 0 {
		return 0, io.EOF
	}
	return t.n, nil
}

func (c *Conn) readSome(fd uintptr) (done bool) {
	t := &c.in
	t.n, done, t.err = nonBlocking(read, fd, t.buf)
	return done
}

// Write sends the rest of an earlier TryWrite, and then b.
func (c *Conn) Write(b []byte) (int, error) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	if c.trying {
		return c.sendOrKeep(b)
	}
	if err := c.flush(); err != nil {
		return 0, err
	}
	return c.send(b)
}

// WriteBuffers is Write for several buffers, with as few system calls as possible.
func (c *Conn) WriteBuffers(b *net.Buffers) (int64, error) {
	c.out.mu.Lock()
	if c.trying || len(*b) == 1 {
		c.out.mu.Unlock()
		return b.WriteTo(c)
	}
	defer c.out.mu.Unlock()
	if err := c.flush(); err != nil {
		return 0, err
	}
	return b.WriteTo(c.Conn)
}

// TryWrite calls write, which writes up to MaxTry bytes to c, or to a layer above it such as TLS.
// Meanwhile, Write does not wait: it keeps what the socket does not take at once, and reports
// success. A connection without a descriptor keeps everything.
//
// called is false if another Write is under way, or if a rest waits. Then write was not called.
// If sent is false, the caller has to see that a goroutine that may wait calls Flush or Write.
func (c *Conn) TryWrite(write func()) (called, sent bool) {
	if !c.out.mu.TryLock() {
		return false, false
	}
	called = !c.trying && len(c.rest) == 0 && c.lost == nil
	c.trying = c.trying || called
	c.out.mu.Unlock()
	if !called {
		return false, false
	}
	write()
	c.out.mu.Lock() // nobody waits with this lock while trying is set
	defer c.out.mu.Unlock()
	c.trying = false
	return true, len(c.rest) == 0 && c.lost == nil
}

// Flush waits until the socket has taken the rest of TryWrite.
func (c *Conn) Flush() error {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	if c.trying { // TryWrite will report the rest to its own caller
		return c.lost
	}
	return c.flush()
}

// CloseWrite sends the rest, and ends the data to the other side, if the socket can do that.
func (c *Conn) CloseWrite() error {
	if c.out.mu.TryLock() { // a Write that is under way sends the rest first
		var err error
		if !c.trying {
			err = c.flush()
		}
		c.out.mu.Unlock()
		if err != nil {
			return err
		}
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

func (c *Conn) flush() error {
	if c.lost != nil || len(c.rest) == 0 {
		return c.lost
	}
	n, err := c.send(c.rest)
	c.rest = c.rest[n:]
	if len(c.rest) == 0 {
		c.rest = nil
	}
	return err
}

func (c *Conn) sendOrKeep(b []byte) (n int, err error) {
	if c.lost == nil && len(c.rest) == 0 && c.raw != nil {
		n, c.lost = c.sendRaw(b[:min(len(b), maxRawWrite)])
	}
	if c.lost == nil && len(c.rest)+len(b)-n > maxRest {
		c.lost = errRestTooLarge
	}
	if c.lost != nil {
		return n, c.lost
	}
	c.rest = append(c.rest, b[n:]...)
	return len(b), nil
}

// send waits until the socket has taken b.
func (c *Conn) send(b []byte) (int, error) {
	if c.raw == nil || len(b) == 0 || len(b) > maxRawWrite {
		return c.Conn.Write(b)
	}
	return c.sendRaw(b)
}

func (c *Conn) sendRaw(b []byte) (int, error) {
	t := &c.out
	t.buf, t.n, t.err = b, 0, nil
	err := c.raw.Write(t.call)
	t.buf = nil
	return t.n, c.failure("write", err, t.err)
}

func (c *Conn) writeSome(fd uintptr) (done bool) {
	t := &c.out
	for t.n < len(t.buf) && t.err == nil {
		n, ready, err := nonBlocking(write, fd, t.buf[t.n:])
		if !ready {
			return c.trying
		}
		if n == 0 && err == nil {
			err = io.ErrUnexpectedEOF
		}
		t.n, t.err = t.n+n, err
	}
	return true
}

// failure returns the error that package net has for a failed wait or a failed system call.
func (c *Conn) failure(op string, ofPoller, ofCall error) error {
	if ofPoller != nil {
		if e, ok := errors.AsType[*net.OpError](ofPoller); ok {
			e.Op = op // net/http knows a lost connection by this name
		}
		return ofPoller
	}
	if ofCall == nil {
		return nil
	}
	local := c.LocalAddr()
	return &net.OpError{Op: op, Net: local.Network(), Source: local, Addr: c.RemoteAddr(),
		Err: os.NewSyscallError(op, ofCall)}
}
