// Package relay forwards connections over a link that a test can slow down, pause or cut.
package relay

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// Link carries the connections of one or more listeners. The zero value has no fault. Set the
// fields before the first use.
type Link struct {
	// Delay is added in each direction. Many bytes can be under way at once.
	Delay time.Duration
	// UploadRate limits the bytes per second that all clients together send. Without a Delay, the
	// bytes that wait stay in the sockets.
	UploadRate int
	// Dial connects to a server. The default is TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	mu      sync.Mutex
	cut     bool
	resumed chan struct{} // nil unless the link is paused
	clients map[net.Conn]context.CancelFunc
	freeAt  time.Time // when the link has carried all earlier uploads
}

// Listen returns an address on loopback that leads to the servers, until the test's cleanup.
func (l *Link) Listen(t testing.TB, servers ...string) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	go l.Serve(ctx, listener, servers...)
	return listener.Addr().String()
}

// Serve forwards each connection to the next server in turn. When ctx ends, it closes the listener
// and the connections.
func (l *Link) Serve(ctx context.Context, listener net.Listener, servers ...string) {
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	for i := 0; ; i++ {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go l.forward(ctx, client, servers[i%len(servers)])
	}
}

// Cut closes all connections, and each new one until Mend.
func (l *Link) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = true
	for client, cancel := range l.clients {
		_ = client.Close()
		cancel()
	}
}

// Pause holds all bytes back until Mend. The connections stay open.
func (l *Link) Pause() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.resumed == nil {
		l.resumed = make(chan struct{})
	}
}

// Mend ends a cut and a pause.
func (l *Link) Mend() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = false
	if l.resumed != nil {
		close(l.resumed)
		l.resumed = nil
	}
}

func (l *Link) forward(ctx context.Context, client net.Conn, addr string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = client.Close() })
	if !l.admit(client, cancel) {
		return
	}
	defer l.forget(client)

	server, err := l.dial(ctx, addr)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })

	var upload sync.WaitGroup
	upload.Go(func() { l.carry(ctx, server, client, l.UploadRate) })
	l.carry(ctx, client, server, 0)
	upload.Wait()
}

func (l *Link) admit(client net.Conn, cancel context.CancelFunc) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cut {
		return false
	}
	if l.clients == nil {
		l.clients = map[net.Conn]context.CancelFunc{}
	}
	l.clients[client] = cancel
	return true
}

func (l *Link) forget(client net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.clients, client)
}

func (l *Link) dial(ctx context.Context, addr string) (net.Conn, error) {
	if l.Dial != nil {
		return l.Dial(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// carry copies one direction of a connection. A rate of 0 means no limit.
func (l *Link) carry(ctx context.Context, to io.WriteCloser, from io.Reader, rate int) {
	defer func() { _ = to.Close() }()
	size := 64 << 10
	if rate > 0 {
		size = 16 << 10 // so that the connections take turns often
	}
	deliver := func(data []byte) {
		if rate > 0 {
			time.Sleep(l.reserve(time.Duration(len(data)) * time.Second / time.Duration(rate)))
		}
		if l.awaitResume(ctx) {
			_, _ = to.Write(data) // after an error, the other direction closes from
		}
	}
	if l.Delay == 0 {
		readPackets(from, size, deliver)
		return
	}

	type packet struct {
		data []byte
		due  time.Time
	}
	underWay := make(chan packet, 256)
	go func() {
		defer close(underWay)
		readPackets(from, size, func(data []byte) {
			underWay <- packet{bytes.Clone(data), time.Now().Add(l.Delay)}
		})
	}()
	for p := range underWay {
		time.Sleep(time.Until(p.due))
		deliver(p.data)
	}
}

func readPackets(from io.Reader, size int, use func([]byte)) {
	buf := make([]byte, size)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			use(buf[:n])
		}
		if err != nil {
			return
		}
	}
}

// reserve queues an upload behind the earlier ones, and returns the time until its end.
func (l *Link) reserve(upload time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	wait := max(0, time.Until(l.freeAt)) + upload
	l.freeAt = time.Now().Add(wait)
	return wait
}

// awaitResume waits for the end of a pause, and reports whether the connection is still open.
func (l *Link) awaitResume(ctx context.Context) bool {
	l.mu.Lock()
	resumed := l.resumed
	l.mu.Unlock()
	if resumed != nil {
		select {
		case <-resumed:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
