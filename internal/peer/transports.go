package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/base/rawio"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
)

const (
	// keepAlive is the interval of TCP keep-alive probes.
	keepAlive = 30 * time.Second
	// handshakeWithin limits the time of a TLS handshake behind an HTTP proxy.
	handshakeWithin = 10 * time.Second
	// maxHeaderBytes limits the size of the headers in a response.
	maxHeaderBytes = 64 << 10
)

// transports sends HTTP requests to peers, over TCP or over Unix sockets, with or without TLS.
type transports struct {
	tcp  *http.Transport
	unix *http.Transport
	dial Dialer   // nil for the operating system
	from net.Addr // see transportsConfig
}

// Dialer opens a connection.
type Dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

// transportsConfig configures a transports.
type transportsConfig struct {
	keys *clustersecret.Keys // cluster secrets; nil for none
	// returns the configuration for one connection; nil for Go's default
	tls        func() *tls.Config
	dial       time.Duration
	from       net.Addr      // local address of connections; nil for any
	read       time.Duration // longest time without a received byte; 0 for no limit
	write      time.Duration // longest time without a sent byte; 0 for no limit
	idle       int           // connections to one member that are kept for further requests
	answer     time.Duration // time from the end of a request to the response; 0 for no limit
	readBuffer int
	open       Dialer
}

func newTransports(c transportsConfig) *transports {
	r := &transports{dial: c.open, from: c.from}
	transport := func(network string) *http.Transport {
		dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
			dialer := &net.Dialer{Timeout: c.dial, KeepAlive: keepAlive}
			if network == "tcp" {
				dialer.LocalAddr = r.from
			}
			open := dialer.DialContext
			if r.dial != nil {
				open = r.dial
				if c.dial > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, c.dial)
					defer cancel()
				}
			}
			conn, err := open(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			raw := rawio.Wrap(conn)
			if socket, ok := ctx.Value(socketKey{}).(*atomic.Pointer[rawio.Conn]); ok {
				socket.Store(raw) // only for streams, whose connections serve no other request
			}
			return &timedConn{Conn: raw, read: c.read, write: c.write}, nil
		}
		t := &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: dial,
			TLSHandshakeTimeout: handshakeWithin, ResponseHeaderTimeout: c.answer,
			MaxIdleConnsPerHost: -1, DisableCompression: true, ReadBufferSize: c.readBuffer,
			MaxResponseHeaderBytes: maxHeaderBytes,
		}
		if c.tls != nil {
			t.DialTLSContext = func(ctx context.Context, _, addr string) (net.Conn, error) {
				conn, err := dial(ctx, network, addr)
				if err != nil {
					return nil, err
				}
				return tlsfiles.Secure(ctx, conn, c.tls(), addr)
			}
			t.TLSClientConfig = c.tls() // only for connections through an HTTP proxy
			t.TLSClientConfig.NextProtos = []string{"http/1.1"}
		}
		if c.keys != nil {
			// The proof of the cluster secret must reach the member itself, so no proxy is used.
			t.Proxy = nil
			secured := func(with func() *tls.Config) func(context.Context, string,
				string) (net.Conn, error) {
				return func(ctx context.Context, _, addr string) (net.Conn, error) {
					return c.keys.Dial(ctx, addr, func() (net.Conn, error) {
						return dial(ctx, network, addr)
					}, with())
				}
			}
			t.DialContext = secured(func() *tls.Config { return nil })
			t.DialTLSContext = secured(func() *tls.Config {
				if c.tls == nil {
					return new(tls.Config)
				}
				return c.tls()
			})
		}
		if c.idle > 0 {
			t.MaxIdleConnsPerHost, t.IdleConnTimeout = c.idle, time.Minute
		}
		return t
	}
	r.tcp, r.unix = transport("tcp"), transport("unix")
	r.unix.Proxy = nil
	return r
}

// RoundTrip sends a request. The scheme unix means HTTP over a Unix socket, whose name is the host.
// unixs means HTTPS.
func (r *transports) RoundTrip(req *http.Request) (*http.Response, error) {
	scheme, found := strings.CutPrefix(req.URL.Scheme, "unix")
	if !found {
		resp, err := r.tcp.RoundTrip(req)
		if err != nil {
			err = viaProxy(err, r.proxyOf(req))
		}
		return resp, err
	}
	req = req.Clone(req.Context())
	req.URL.Scheme = "http" + scheme
	return r.unix.RoundTrip(req)
}

func (r *transports) close() {
	r.tcp.CloseIdleConnections()
	r.unix.CloseIdleConnections()
}

// timedConn fails if no byte arrives, or none can be sent, for the length of the timeout. Setting a
// deadline takes as long as a small write. So deadlines are extended only once in a fifth of the
// timeout, and at least four fifths of it always remain.
type timedConn struct {
	net.Conn
	read    time.Duration
	write   time.Duration
	reading time.Time // time when the read deadline was set
	writing time.Time // time when the write deadline was set
}

func (c *timedConn) Read(b []byte) (int, error) {
	if c.read > 0 {
		if now := time.Now(); now.Sub(c.reading) > c.read/5 {
			c.reading = now
			if err := c.SetReadDeadline(now.Add(c.read)); err != nil {
				return 0, err
			}
		}
	}
	return c.Conn.Read(b)
}

// Write goes on as long as the other side takes some bytes within each timeout.
func (c *timedConn) Write(b []byte) (written int, _ error) {
	for {
		if now := time.Now(); c.write > 0 && now.Sub(c.writing) > c.write/5 {
			c.writing = now
			if err := c.SetWriteDeadline(now.Add(c.write)); err != nil {
				return written, err
			}
		}
		n, err := c.Conn.Write(b[written:])
		if written += n; n == 0 || c.write == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return written, err
		}
	}
}

// refused reports whether an error means that nothing listens at the address, or that the process
// has just ended.
func refused(err error) bool {
	return errno.IsConnectionRefused(err) || errno.IsConnectionReset(err) ||
		errno.IsBrokenPipe(err) ||
		// errors of Unix sockets
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, fs.ErrNotExist)
}

// closed reports whether an error is the regular end of a connection.
func closed(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) }

// at returns the URL with another path.
func at(u *url.URL, path string) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: path}).String()
}
