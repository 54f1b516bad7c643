package listener

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/test/testtime"
)

func silent() *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }

// from is one end of a connection with a chosen remote address.
type from struct {
	net.Conn
	addr net.Addr
}

func (c from) RemoteAddr() net.Addr { return c.addr }

func connFrom(t *testing.T, ip string) *Conn {
	a, b := net.Pipe()
	t.Cleanup(func() { _ = b.Close() })
	c, err := NewConn(from{a, net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip),
		1))}, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func ended(c *Conn) bool {
	c.addr.mu.Lock()
	defer c.addr.mu.Unlock()
	return c.addr.ended
}

func TestShares(t *testing.T) {
	for ip, share := range map[string]string{"10.0.0.1": "10.0.0.1", "::ffff:10.0.0.1": "10.0.0.1",
		"2001:db8::1":       "2001:db8::/64",
		"2001:db8::2:3:4:5": "2001:db8::/64", "2001:db8:0:1::1": "2001:db8:0:1::/64",
		"fe80::1%eth0": "fe80::/64"} {
		require.Equal(t, share, address.NetworkOf(netip.MustParseAddr(ip)), ip)
	}
}

// One client takes all places and keeps them busy. Other clients still get places, up to the same
// number.
func TestTheLargestShareGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPlaces(4, silent())
		var greedy []*Conn
		for range 4 {
			c := connFrom(t, "10.0.0.1")
			c.Busy(1)
			require.True(t, p.Enter(c))
			greedy = append(greedy, c)
		}
		for i := range 2 {
			c := connFrom(t, "10.0.0.2")
			c.Busy(1)
			require.True(t, p.Enter(c), i)
		}
		left := 0
		for _, c := range greedy {
			if !ended(c) {
				left++
			}
		}
		require.Equal(t, 2, left)
		more := make(chan bool, 1)
		third := connFrom(t, "10.0.0.2")
		go func() { more <- p.Enter(third) }()
		select {
		case <-more:
			t.Fatal("a client got more than its share")
		case <-time.After(2 * lookEvery):
		}
		require.NoError(t, greedy[3].Close()) // if it is closed already, the next one is
		for _, c := range greedy {
			_ = c.Close()
		}
		require.True(t, <-more)
	})
}

// Connections without a request give way to new ones of the same client.
func TestIdleConnectionsGiveWay(t *testing.T) {
	p := NewPlaces(2, silent())
	busy, idle := connFrom(t, "10.0.0.1"), connFrom(t, "10.0.0.1")
	busy.Busy(1)
	require.True(t, p.Enter(busy))
	require.True(t, p.Enter(idle))
	idle.active.Store(now() - int64(2*idleWithin))
	busy.active.Store(now() - int64(3*idleWithin))
	require.True(t, p.Enter(connFrom(t, "10.0.0.1")))
	require.True(t, ended(idle))
	require.False(t, ended(busy))
}

// A limited number of connections may wait. If there are more, the client with the most waiting
// connections loses one.
func TestWaitingConnectionsAreLimited(t *testing.T) {
	p := NewPlaces(1, silent())
	first := connFrom(t, "10.0.0.1")
	first.Busy(1)
	require.True(t, p.Enter(first))
	out := make(chan string, 2*waitingPlaces)
	enter := func(ip string) *Conn {
		c := connFrom(t, ip)
		c.Busy(1)
		go func() { out <- fmt.Sprint(ip, p.Enter(c)) }()
		return c
	}
	for range waitingPlaces + 4 {
		enter("10.0.0.1")
	}
	for range 4 {
		require.Equal(t, "10.0.0.1false", <-out)
	}
	enter("10.0.0.2")
	require.Equal(t, "10.0.0.1false", <-out)
	require.NoError(t, first.Close())
	require.Equal(t, "10.0.0.2true", <-out, "the client with fewer connections comes first")
}

// A connection that ends while it waits takes no place. A connection that is closed twice leaves
// only one place.
func TestPlacesAreLeftOnce(t *testing.T) {
	p := NewPlaces(1, silent())
	first := connFrom(t, "10.0.0.1")
	first.Busy(1)
	require.True(t, p.Enter(first))
	waits, done := connFrom(t, "10.0.0.1"), make(chan bool)
	go func() { done <- p.Enter(waits) }()
	testtime.Until(t, "a waiter", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return len(p.waiting) == 1
	})
	require.NoError(t, waits.Close())
	require.False(t, <-done)
	require.NoError(t, first.Close())
	_ = first.Close()
	require.Empty(t, p.conns)
	require.Empty(t, p.shares)
	require.True(t, p.Enter(connFrom(t, "10.0.0.1")))
}

func pair(t *testing.T, network, addr string) (client net.Conn, server *Conn) {
	l, err := net.Listen(network, addr)
	require.NoError(t, err)
	defer l.Close()
	client, err = net.Dial(network, l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	s, err := l.Accept()
	require.NoError(t, err)
	server, err = NewConn(s, 7*time.Second)
	require.NoError(t, err)
	t.Cleanup(func() { _ = server.Close() })
	return client, server
}

// Read returns the bytes that Peek has returned, for each kind of socket, and one direction can be
// closed.
func TestPeek(t *testing.T) {
	for network, addr := range map[string]string{"tcp": "127.0.0.1:0",
		"unix": filepath.Join(t.TempDir(), "s")} {
		client, c := pair(t, network, addr)
		_, err := io.WriteString(client, "hello")
		require.NoError(t, err)
		b, err := c.Peek(3)
		require.NoError(t, err)
		require.Equal(t, "hel", string(b[:3]))
		_, err = io.WriteString(client, " world")
		require.NoError(t, err)
		got := make([]byte, 11)
		_, err = io.ReadFull(c, got)
		require.NoError(t, err)
		require.Equal(t, "hello world", string(got))
		c.Return([]byte("x"))
		n, err := c.Read(got)
		require.NoError(t, err)
		require.Equal(t, "x", string(got[:n]))
		require.NoError(t, c.CloseWrite())
		_, err = client.Read(got)
		require.ErrorIs(t, err, io.EOF)
	}
}
