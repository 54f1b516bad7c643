package client

import (
	"bytes"
	"context"
	"net"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/resolver"

	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

// A member that cannot serve yet finishes no handshake, so calls go to the others. An early
// connection skips that wait. It gets the member's status, its old data, and the reason why it
// refuses all else. The client uses one only as its last resort: if it has a single endpoint, or if
// no endpoint has finished a handshake for earlyAfter.
const earlyAfter = time.Second

// earlyKey is the attribute of an address whose connection is early.
type earlyKey struct{}

func earlyAddress(a resolver.Address) resolver.Address {
	a.Attributes = a.Attributes.WithValue(earlyKey{}, true)
	return a
}

func isEarlyAddress(a resolver.Address) bool { return a.Attributes.Value(earlyKey{}) != nil }

// isEarly reports whether the context of a dial or a handshake is that of an early connection.
func isEarly(ctx context.Context) bool {
	return credentials.ClientHandshakeInfoFromContext(ctx).Attributes.Value(earlyKey{}) != nil
}

// earlyCredentials marks early connections. gRPC has no option for a setting of HTTP/2, and only
// the credentials see the connection above TLS.
type earlyCredentials struct {
	credentials.TransportCredentials
}

func (c earlyCredentials) ClientHandshake(
	ctx context.Context, authority string, socket net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := c.TransportCredentials.ClientHandshake(ctx, authority, socket)
	if err != nil || !isEarly(ctx) {
		return conn, info, err
	}
	return &earlyConn{Conn: conn}, info, nil
}

func (c earlyCredentials) Clone() credentials.TransportCredentials { return c }

// earlyConn adds refusal.EarlySetting to the first settings of gRPC. A frame of its own would get
// an acknowledgement that gRPC does not expect.
type earlyConn struct {
	net.Conn
	writes int // up to 2. gRPC first writes the preface, and then its settings
}

func (c *earlyConn) Write(p []byte) (int, error) {
	if c.writes == 2 {
		return c.Conn.Write(p)
	}
	c.writes++
	if c.writes == 1 {
		return c.Conn.Write(p)
	}

	_, err := c.Conn.Write(withEarlySetting(p))
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// withEarlySetting changes nothing unless the frames begin with settings.
func withEarlySetting(frames []byte) []byte {
	var out bytes.Buffer
	in := bytes.NewBuffer(frames)
	framer := http2.NewFramer(&out, in)
	first, _ := framer.ReadFrame()
	old, ok := first.(*http2.SettingsFrame)
	if !ok {
		return frames
	}

	settings := []http2.Setting{{ID: refusal.EarlySetting, Val: 1}}
	for i := range old.NumSettings() {
		settings = append(settings, old.Setting(i))
	}
	_ = framer.WriteSettings(settings...) // a buffer takes all
	return append(out.Bytes(), in.Bytes()...)
}
