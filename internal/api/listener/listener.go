// Package listener accepts the connections of a server. It binds addresses, secures connections
// with TLS and finds out which protocol a client speaks.
//
// It also limits what clients may use before the server knows who they are: connections, and the
// memory of HTTP bodies. When something is short, the client with the largest share gives way. The
// package knows nothing of what is served, and reads no HTTP/2 frame.
package listener

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"os"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
)

const (
	// handshakeWithin limits the time of a TLS handshake.
	handshakeWithin = 10 * time.Second
	// unacknowledgedWithin is how long a client may acknowledge none of the data that it was sent.
	// It is long: a client that writes to a slow disk reads nothing meanwhile, and a proxy such as
	// nginx stops reading when its own client does.
	unacknowledgedWithin = 5 * time.Minute
	// handshakeRecord is the first byte of a TLS connection.
	handshakeRecord = 0x16
	// outOfFiles is the pause after an error that ends when other connections end.
	outOfFiles = 10 * time.Millisecond
)

// Options say how the connections of an address are secured.
type Options struct {
	// TLS secures the connections to https and unixs URLs. It is nil if there are none.
	TLS *tls.Config
	// PlainTLS secures connections to other URLs, if the client speaks TLS there. nil refuses TLS.
	PlainTLS *tls.Config
	// Authenticate, if it is set, runs on each new connection after the TLS handshake, and returns
	// the connection to continue with.
	Authenticate func(net.Conn) (net.Conn, error)
	// Certified, if it is set, gets the verified certificate of each new connection that has one,
	// and the client's address. It returns a function for the end of the connection.
	Certified func(cert *x509.Certificate, from string) (closed func())
	// Endpoint is the name of the address in log lines: "client" or "peer".
	Endpoint string
	// Logger receives the reasons for which connections are rejected or closed.
	Logger *slog.Logger
	// Bind opens an address. If it is nil, the operating system does.
	Bind func(network, addr string) (net.Listener, error)
}

// Listener accepts the connections of one address. It limits their number and secures them.
type Listener struct {
	net.Listener
	opts   Options
	plain  bool        // a URL without TLS has this address
	secure bool        // a URL with TLS has this address
	tls    *tls.Config // nil if connections are never secured
	places *Places     // nil for any number of connections

	drawsCalls <-chan struct{} // see Protocols.DrawsCalls
	logs       *logs

	mu      sync.Mutex
	pending map[*Conn]struct{} // connections that are not secured yet
	closed  bool
	wg      sync.WaitGroup
}

// Connections returns how many connections there are, together with those of the listeners that
// share places with this one.
func (l *Listener) Connections() int {
	if l.places == nil {
		return 0
	}
	return l.places.Taken()
}

// Listen binds the addresses of the URLs. URLs that differ only in TLS share one Listener.
func Listen(urls []url.URL, o Options) ([]*Listener, error) {
	if o.Bind == nil {
		o.Bind = bind
	}
	var out []*Listener
	bound := map[string]*Listener{}
	for _, u := range urls {
		network, addr := "tcp", u.Host
		if !serverurl.IsTCP(u) {
			network, addr = "unix", u.Host+u.Path
		}
		l := bound[network+addr]
		if l == nil {
			socket, err := o.Bind(network, addr)
			if err != nil {
				CloseAll(out)
				return nil, fmt.Errorf("cairn: cannot listen on %s: %w", u.String(), err)
			}
			l = &Listener{
				Listener: socket,
				opts:     o,
				tls:      o.PlainTLS,
				pending:  map[*Conn]struct{}{},
				logs:     newLogs(o.Logger),
			}
			bound[network+addr] = l
			out = append(out, l)
		}
		if serverurl.IsSecure(u) {
			l.secure = true
			l.tls = l.readHellos(o.TLS)
		} else {
			l.plain = true
		}
	}
	return out, nil
}

// CloseAll closes listeners whose addresses are not needed after all.
func CloseAll(ls []*Listener) {
	for _, l := range ls {
		_ = l.Close()
	}
}

// bind listens on an address. It replaces a socket in the file system if its process has ended.
func bind(network, addr string) (net.Listener, error) {
	if network == "unix" {
		if err := removeStaleSocket(addr); err != nil {
			return nil, err
		}
	}
	return net.Listen(network, addr)
}

func removeStaleSocket(socket string) error {
	fi, err := os.Lstat(socket)
	if err != nil {
		return nil // the socket does not exist, or net.Listen returns the reason
	}
	if fi.Mode().Type() != os.ModeSocket {
		return fmt.Errorf("%s exists and is not a socket", socket)
	}
	c, err := net.DialTimeout("unix", socket, time.Second)
	if err == nil {
		_ = c.Close()
		return fmt.Errorf("%s: %w", socket, errno.AddressInUse)
	}
	if errno.IsConnectionRefused(err) {
		_ = os.Remove(socket)
	}
	return nil
}

// Plain reports whether the address accepts connections without TLS.
func (l *Listener) Plain() bool { return l.plain }

// Local reports whether only programs on this machine can connect.
func (l *Listener) Local() bool {
	tcp, ok := l.Addr().(*net.TCPAddr)
	return !ok || tcp.IP.IsLoopback()
}

// Secure reports whether the address has a URL with TLS.
func (l *Listener) Secure() bool { return l.secure }

// URL returns the address as a URL for clients.
func (l *Listener) URL() string {
	scheme := "http"
	if l.Addr().Network() == "unix" {
		scheme = "unix"
	}
	switch {
	case l.plain:
	case scheme == "unix":
		scheme = "unixs"
	default:
		scheme = "https"
	}
	return scheme + "://" + l.Addr().String()
}

// MayAcceptAgain reports whether a listener still works after an error of Accept: the process had
// no file left for a connection, or the client has gone. It waits a moment before it says so.
func MayAcceptAgain(err error) bool {
	again := errno.IsOutOfFiles(err) || errno.IsConnectionAborted(err)
	if again {
		time.Sleep(outOfFiles)
	}
	return again
}

// accept secures new connections until the listener is closed. It calls route for each secured
// connection, and then serve, which route has returned. Each connection has a goroutine of its own.
func (l *Listener) accept(route func(*Conn) (serve func(), err error)) error {
	defer l.wg.Wait()
	for {
		socket, err := l.Accept()
		if err != nil {
			if MayAcceptAgain(err) {
				continue
			}
			return err
		}
		c, err := NewConn(socket, unacknowledgedWithin)
		if err != nil || !l.begin(c) {
			_ = socket.Close()
			continue
		}
		c.logs = l.logs
		go l.admit(c, route)
	}
}

// admit waits for a place for a connection, secures it and serves it.
func (l *Listener) admit(c *Conn, route func(*Conn) (serve func(), err error)) {
	if l.places != nil && !l.places.Enter(c) {
		l.logRejected(c, errNoPlace)
		_ = c.Close()
		l.end(c)
		return
	}
	err := l.secureConn(c)
	// The TCP check of a load balancer connects, and then closes or resets the connection.
	if err != nil && !errors.Is(err, io.EOF) && !errno.IsConnectionReset(err) {
		l.logRejected(c, err)
	}
	if chains := c.state.VerifiedChains; len(chains) > 0 && l.opts.Certified != nil {
		c.addr.OnEnd(l.opts.Certified(chains[0][0], c.addr.String()))
	}
	var serve func()
	if err == nil {
		if serve, err = route(c); err != nil && !c.broken.Load() {
			l.logRejected(c, err)
		}
	}
	if err != nil {
		c.Dismiss()
	}
	l.end(c)
	if err == nil {
		serve()
	}
}

func (l *Listener) begin(c *Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	l.pending[c] = struct{}{}
	l.wg.Add(1)
	return true
}

func (l *Listener) end(c *Conn) {
	l.mu.Lock()
	delete(l.pending, c)
	l.mu.Unlock()
	l.wg.Done()
}

// Close closes the address and the connections that are not secured yet.
func (l *Listener) Close() error {
	l.mu.Lock()
	l.closed = true
	for c := range l.pending {
		_ = c.Close()
	}
	l.mu.Unlock()
	return l.Listener.Close()
}

// logRejected logs why a connection is not served.
func (l *Listener) logRejected(c *Conn, err error) {
	l.mu.Lock()
	closed := l.closed
	l.mu.Unlock()
	if !closed {
		l.logs.rejected.Warn("rejected connection on "+l.opts.Endpoint+" endpoint",
			"remote-addr", c.RemoteAddr().String(), "error", err.Error())
	}
}

// secureConn performs the TLS handshake of a new connection and authenticates it, if the options of
// the address require that.
func (l *Listener) secureConn(c *Conn) error {
	if l.tls == nil {
		return nil
	}
	if err := l.handshake(c); err != nil || l.opts.Authenticate == nil {
		return err
	}
	if err := c.SetDeadline(time.Now().Add(handshakeWithin)); err != nil {
		return err
	}
	if err := c.replace(l.opts.Authenticate); err != nil {
		return err
	}
	return c.SetDeadline(time.Time{})
}

func (l *Listener) handshake(c *Conn) error {
	if l.plain { // the client may speak TLS or not
		if err := c.SetDeadline(time.Now().Add(handshakeWithin)); err != nil {
			return err
		}
		first, err := c.Peek(1)
		if err != nil {
			return err
		}
		if first[0] != handshakeRecord {
			return c.SetDeadline(time.Time{})
		}
	}
	return c.Secure(l.tls, handshakeWithin)
}
