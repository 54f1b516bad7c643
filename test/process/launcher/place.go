package launcher

import (
	"context"
	"net"
)

// Place is a network other than the test's own, such as a network namespace: it calls f where
// sockets and processes that f creates belong to that network. The nil Place is the test's own
// network.
type Place func(f func() error) error

// Do calls f in this network.
func (p Place) Do(f func() error) error {
	if p == nil {
		return f()
	}
	return p(f)
}

// Dial connects to a TCP address.
func (p Place) Dial(ctx context.Context, addr string) (conn net.Conn, err error) {
	err = p.Do(func() error {
		var d net.Dialer
		conn, err = d.DialContext(ctx, "tcp", addr)
		return err
	})
	return conn, err
}
