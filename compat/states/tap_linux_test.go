package states

import (
	"bytes"
	"context"
	"net"
	"testing"

	"github.com/cairn-kv/cairn/test/relay"
)

// tapValues returns an address that leads to a server. It calls seen whenever a part of largeValue
// passes, in either direction.
func tapValues(t *testing.T, server string, seen func()) string {
	link := &relay.Link{Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		return tappedConn{conn, seen}, err
	}}
	return link.Listen(t, server)
}

type tappedConn struct {
	net.Conn
	seen func()
}

func (c tappedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.look(p[:n])
	return n, err
}

func (c tappedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.look(p[:n])
	return n, err
}

func (c tappedConn) look(data []byte) {
	if bytes.Contains(data, []byte(largeValue[:16])) {
		c.seen()
	}
}
