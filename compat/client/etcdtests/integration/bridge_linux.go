package integration

import (
	"context"
	"net"
	"sync"

	"go.etcd.io/etcd/client/pkg/v3/testutil"

	"github.com/cairn-kv/cairn/test/relay"
)

// Bridge carries the connections between a member and its clients.
type Bridge struct {
	addr   string
	link   relay.Link
	paused sync.RWMutex // is locked while new connections wait
	close  context.CancelFunc
}

func newBridge(t testutil.TB, member string) *Bridge {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	b := &Bridge{addr: listener.Addr().String(), close: cancel}
	b.link.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		b.paused.RLock()
		defer b.paused.RUnlock()
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	go b.link.Serve(ctx, listener, member)
	return b
}

// DropConnections closes the connections that exist.
func (b *Bridge) DropConnections() {
	b.link.Cut()
	b.link.Mend()
}

// PauseConnections lets new connections wait.
func (b *Bridge) PauseConnections() { b.paused.Lock() }

// UnpauseConnections ends PauseConnections.
func (b *Bridge) UnpauseConnections() { b.paused.Unlock() }

// Blackhole keeps all connections open, and delivers nothing.
func (b *Bridge) Blackhole() { b.link.Pause() }

// Unblackhole ends Blackhole, and closes the connections that have lost bytes in it.
func (b *Bridge) Unblackhole() { b.DropConnections() }
