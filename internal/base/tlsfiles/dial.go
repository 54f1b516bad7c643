package tlsfiles

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// handshakeWithin limits the time of a handshake.
const handshakeWithin = 10 * time.Second

// Secure starts TLS on a connection that was dialed, and offers the protocols, or HTTP/1 if there
// are none. The server's certificate must be for the host of addr, unless the configuration has a
// server name. Secure changes the configuration, so the caller must not use it again.
func Secure(
	ctx context.Context, c net.Conn, with *tls.Config, addr string, protocols ...string,
) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeWithin)
	defer cancel()
	if with.NextProtos = protocols; len(protocols) == 0 {
		with.NextProtos = []string{"http/1.1"}
	}
	if host, _, err := net.SplitHostPort(addr); with.ServerName == "" && err == nil {
		with.ServerName = host
	}
	s := tls.Client(c, with)
	if err := s.HandshakeContext(ctx); err != nil {
		_ = c.Close()
		return nil, err
	}
	return s, nil
}
