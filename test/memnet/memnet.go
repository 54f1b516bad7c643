// Package memnet is a network in memory, for tests in testing/synctest. The clock of such a test
// stands still while a goroutine waits for a real socket.
package memnet

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

// listeners has the newest *listener of each address, also if it is closed.
var listeners sync.Map

type listener struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// Listen is like net.Listen. Take the address from ports.Free, so that no other test has it.
func Listen(network, addr string) (net.Listener, error) {
	tcp, err := net.ResolveTCPAddr(network, addr)
	if err != nil {
		return nil, err
	}
	l := &listener{addr: tcp, conns: make(chan net.Conn), closed: make(chan struct{})}
	listeners.Store(addr, l)
	return l, nil
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Has reports whether Listen was called with addr.
func Has(addr string) bool {
	_, ok := listeners.Load(addr)
	return ok
}

// DialContext connects to a listener of this package. For an address that never had one, it opens a
// real socket.
func DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	found, ok := listeners.Load(addr)
	if !ok {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	l := found.(*listener)
	client, clientRelay := net.Pipe()
	server, serverRelay := net.Pipe()
	select {
	case l.conns <- pipeEnd{server}:
		go relay(serverRelay, clientRelay)
		go relay(clientRelay, serverRelay)
		return pipeEnd{client}, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "dial", Net: network, Addr: l.addr, Err: syscall.ECONNREFUSED}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// pipeEnd accepts a deadline after its peer has closed, as a socket does. net.Pipe refuses it, so
// the result would depend on the order of goroutines. The next Read or Write reports the end.
type pipeEnd struct{ net.Conn }

func (e pipeEnd) SetDeadline(at time.Time) error {
	_ = e.Conn.SetDeadline(at)
	return nil
}

func (e pipeEnd) SetReadDeadline(at time.Time) error {
	_ = e.Conn.SetReadDeadline(at)
	return nil
}

func (e pipeEnd) SetWriteDeadline(at time.Time) error {
	_ = e.Conn.SetWriteDeadline(at)
	return nil
}

// Dial is DialContext as a dialer for gRPC.
func Dial(ctx context.Context, addr string) (net.Conn, error) {
	return DialContext(ctx, "tcp", addr)
}

// relay copies from src to dst through a buffer, as the kernel does. So both ends of a connection
// can write before they read.
func relay(dst, src net.Conn) {
	chunks := make(chan string, 1024)
	go func() {
		defer close(chunks)
		buf := make([]byte, 4<<10)
		for {
			n, err := src.Read(buf)
			if err != nil {
				return
			}
			chunks <- string(buf[:n])
		}
	}()
	for chunk := range chunks {
		_, _ = dst.Write([]byte(chunk)) // a closed end drops what it gets
	}
	_ = dst.Close()
}

// HTTPServer serves h in memory until the test ends. Its method Client reaches it.
func HTTPServer(t testing.TB, h http.Handler) *httptest.Server {
	t.Helper()
	l, err := Listen("tcp", ports.Free(t))
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
	s.Start()
	s.Client().Transport.(*http.Transport).DialContext = DialContext
	t.Cleanup(s.Close)
	return s
}
