package listener

import (
	"crypto/tls"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

// readHellos returns a configuration that acts on the protocols that a client offers. It notes who
// offers HTTP/1.1, and lets clients of gRPC wait until the server draws calls.
func (l *Listener) readHellos(cfg *tls.Config) *tls.Config {
	if cfg == nil {
		return nil
	}
	next := cfg.GetConfigForClient
	cfg = cfg.Clone()
	cfg.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if a, ok := hello.Conn.RemoteAddr().(*Address); ok {
			a.conn.mixed = slices.Contains(hello.SupportedProtos, "http/1.1")
		}
		below, ok := hello.Conn.(*Conn)
		if ok && l.drawsCalls != nil && waitsForMember(hello.SupportedProtos) {
			err := below.holdHandshake(l.drawsCalls)
			if err != nil {
				return nil, err
			}
		}
		if next == nil {
			return nil, nil
		}
		return next(hello)
	}
	return cfg
}

// waitsForMember reports whether a client that offers these protocols takes a finished handshake
// for a member that serves.
func waitsForMember(protocols []string) bool {
	switch {
	case slices.Contains(protocols, refusal.EarlyProtocol):
		return false // cairn's client has no other member
	case slices.Contains(protocols, "http/1.1"):
		return false // a probe or a person may ask why the member waits
	}
	return slices.Contains(protocols, "h2")
}

// holdHandshake waits until the channel is closed. It reads meanwhile, to notice a client that
// leaves. The time for the handshake begins anew afterwards.
func (c *Conn) holdHandshake(release <-chan struct{}) error {
	select {
	case <-release:
		return nil
	default:
	}

	err := c.SetDeadline(time.Time{})
	if err != nil {
		return err
	}
	left := make(chan error, 1)
	go func() {
		// A client may send a few bytes more, such as a ChangeCipherSpec.
		_, err := c.Peek(len(c.head) + peekBytes)
		left <- err
	}()

	select {
	case err = <-left:
	case <-release:
		err = c.SetReadDeadline(time.Now()) // if it fails, the read has failed, too
		<-left
	}
	if err != nil {
		return err
	}
	return c.SetDeadline(time.Now().Add(handshakeWithin))
}
