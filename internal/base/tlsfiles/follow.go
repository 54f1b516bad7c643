package tlsfiles

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"runtime"
	"sync"
	"weak"
)

// A tls.Config has a callback for the client's certificate, but none for its CAs. VerifyConnection
// cannot replace one: it does not learn an IP address that was dialed. So a dialer calls Current,
// which finds the file by the pool. Any other user of the configuration keeps the first CAs.

// followed has a *follower for the weak pointer of each living pool of FollowCAs.
var followed sync.Map

type follower struct {
	read  func() (*x509.CertPool, error)
	first *x509.CertPool
	mu    sync.Mutex
	last  *x509.CertPool
}

// FollowCAs returns a pool for RootCAs that Current reads again.
func FollowCAs(read func() (*x509.CertPool, error)) (*x509.CertPool, error) {
	first, err := read()
	if first == nil || err != nil {
		return nil, err
	}
	handle := first.Clone() // the follower must not keep it alive
	key := weak.Make(handle)
	followed.Store(key, &follower{read: read, first: first, last: first})
	runtime.AddCleanup(handle, followed.Delete, any(key))
	return handle, nil
}

// FollowCAFile is FollowCAs, but reads a pipe only once: a second read could wait for ever.
func FollowCAFile(name string, read func() (*x509.CertPool, error)) (*x509.CertPool, error) {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return read()
	}
	return FollowCAs(read)
}

// followerOf returns nil also for a pool to which a program has added CAs of its own.
func followerOf(c *tls.Config) *follower {
	if c == nil || c.RootCAs == nil {
		return nil
	}
	found, _ := followed.Load(weak.Make(c.RootCAs))
	if f, ok := found.(*follower); ok && f.first.Equal(c.RootCAs) {
		return f
	}
	return nil
}

// Current returns a copy of c for one connection, with the CAs that their file has now. While the
// file is invalid, its previous content counts. c may be nil.
func Current(c *tls.Config) *tls.Config {
	c = c.Clone()
	if f := followerOf(c); f != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		if now, err := f.read(); err == nil && now != nil {
			f.last = now
		}
		c.RootCAs = f.last
	}
	return c
}

// Following makes t use Current for its direct connections, and returns it.
func Following(t *http.Transport) *http.Transport {
	if followerOf(t.TLSClientConfig) == nil {
		return t
	}
	dial := t.DialContext
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	t.DialTLSContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return Secure(ctx, c, Current(t.TLSClientConfig), addr)
	}
	return t
}
