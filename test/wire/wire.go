// Package wire has connections that a test can cut.
package wire

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/cairn-kv/cairn/test/memnet"
)

// Wire opens connections, and closes all of them when it is cut. The zero value is not cut.
type Wire struct {
	mu    sync.Mutex
	cut   bool
	conns []net.Conn
}

var errCut = errors.New("the wire is cut")

// Dial is a dialer for gRPC.
func (w *Wire) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := memnet.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cut {
		_ = conn.Close()
		return nil, errCut
	}
	w.conns = append(w.conns, conn)
	return conn, nil
}

// Cut closes all connections. There are no new ones until Mend.
func (w *Wire) Cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut = true
	for _, conn := range w.conns {
		_ = conn.Close()
	}
	w.conns = nil
}

// Mend allows connections again.
func (w *Wire) Mend() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut = false
}
