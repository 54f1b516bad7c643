package memnet

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// window bounds the bytes that were written to a connection and not read. Then Write waits.
const window = 1 << 20

// pipe is one direction of a connection.
type pipe struct {
	from  netip.AddrPort
	to    netip.AddrPort
	delay time.Duration

	mu         sync.Mutex
	changed    sync.Cond
	packets    []packet
	bytes      int
	held       bool // by a cut
	writerGone bool
	readerGone bool
	reading    alarm
	writing    alarm
	arrival    alarm
}

type packet struct {
	data    []byte // nil ends the stream
	arrives time.Time
}

// alarm wakes the goroutines that wait in a pipe.
type alarm struct {
	at    time.Time
	timer *time.Timer
}

func (a *alarm) due() bool { return !a.at.IsZero() && !time.Now().Before(a.at) }

func (n *Network) newPipe(from, to netip.AddrPort) *pipe {
	p := &pipe{from: from, to: to, delay: n.delay(from.Addr(), to.Addr())}
	p.changed.L = &p.mu
	n.pipes[p] = struct{}{}
	return p
}

func (p *pipe) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	p.changed.Broadcast()
}

func (p *pipe) hold(held bool) { p.change(func() { p.held = held }) }

// reset lets the reader see the end at once, as with a socket on which a write has failed. gRPC's
// client repeats its calls without a pause until then, so virtual time would stand still.
func (p *pipe) reset() {
	p.change(func() {
		if p.held {
			p.packets, p.held = []packet{{}}, false
		}
		for i := range p.packets {
			p.packets[i].arrives = time.Time{}
		}
	})
}

func (p *pipe) set(a *alarm, at time.Time) {
	switch a.at = at; {
	case at.IsZero() || p.readerGone && p.writerGone:
		if a.timer != nil {
			a.timer.Stop()
		}
	case a.timer == nil:
		a.timer = time.AfterFunc(time.Until(at), func() { p.change(func() {}) })
	default:
		a.timer.Reset(time.Until(at))
	}
}

func (p *pipe) read(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ; len(b) > 0; p.changed.Wait() {
		if p.readerGone {
			return 0, net.ErrClosed
		}
		if p.reading.due() {
			return 0, os.ErrDeadlineExceeded
		}
		if n, err = p.take(b); n > 0 || err != nil {
			p.changed.Broadcast()
			break
		}
	}
	return n, err
}

// take copies the bytes that have arrived.
func (p *pipe) take(b []byte) (n int, _ error) {
	for !p.held && len(p.packets) > 0 && n < len(b) {
		next := &p.packets[0]
		switch {
		case time.Now().Before(next.arrives):
			p.set(&p.arrival, next.arrives)
			return n, nil
		case next.data == nil && n == 0:
			return 0, io.EOF
		case next.data == nil:
			return n, nil
		}
		copied := copy(b[n:], next.data)
		n, p.bytes = n+copied, p.bytes-copied
		if next.data = next.data[copied:]; len(next.data) == 0 {
			p.packets[0] = packet{}
			p.packets = p.packets[1:]
		}
	}
	return n, nil
}

func (p *pipe) write(b []byte) (n int, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n < len(b) {
		switch {
		case p.writerGone:
			return n, net.ErrClosed
		case p.readerGone && !p.held:
			return n, syscall.EPIPE
		case p.writing.due():
			return n, os.ErrDeadlineExceeded
		case p.bytes == window:
			p.changed.Wait()
			continue
		}
		data := bytes.Clone(b[n:min(len(b), n+window-p.bytes)])
		p.packets = append(p.packets, packet{data, time.Now().Add(p.delay)})
		n, p.bytes = n+len(data), p.bytes+len(data)
		p.changed.Broadcast()
	}
	return n, nil
}

// conn is one end of a connection.
type conn struct {
	host *Host
	in   *pipe
	out  *pipe
}

func (h *Host) newConn(in, out *pipe) *conn {
	c := &conn{host: h, in: in, out: out}
	h.sockets[c] = struct{}{}
	return c
}

// asTCP gives an error the form that it has with a socket: callers ask whether it is a timeout.
func (c *conn) asTCP(op string, err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.in.read(b)
	return n, c.asTCP("read", err)
}

func (c *conn) Write(b []byte) (int, error) {
	n, err := c.out.write(b)
	if errors.Is(err, syscall.EPIPE) {
		c.in.reset()
	}
	return n, c.asTCP("write", err)
}

func (c *conn) Close() error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.close()
	return nil
}

func (c *conn) close() {
	if _, open := c.host.sockets[c]; !open {
		return
	}
	delete(c.host.sockets, c)
	c.in.change(func() { c.in.readerGone, c.in.packets = true, nil })
	c.out.change(func() {
		c.out.writerGone = true
		c.out.packets = append(c.out.packets, packet{arrives: time.Now().Add(c.out.delay)})
		if c.out.readerGone { // both ends are closed
			delete(c.host.net.pipes, c.in)
			delete(c.host.net.pipes, c.out)
		}
	})
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.out.from) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.out.to) }

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t) // it never fails
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.set(&c.in.reading, t) })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.change(func() { c.out.set(&c.out.writing, t) })
	return nil
}
