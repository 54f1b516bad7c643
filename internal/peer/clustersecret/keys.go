package clustersecret

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

const (
	// lookEvery is the interval at which the file is checked for changes.
	lookEvery = time.Second
	// mostFile limits the size of the file.
	mostFile = 64 << 10
	// greetWithin limits the wait for the proof of the other side.
	greetWithin = 5 * time.Second
)

// Keys has the cluster secrets from a file. When a secret is removed from the file, connections
// that used it are closed. Any goroutine may call its methods.
type Keys struct {
	file string
	log  *slog.Logger
	cert tls.Certificate // for http URLs
	quit chan struct{}
	done chan struct{}

	refusals logging.Repeated // of Guard

	mu    sync.Mutex
	set   Set
	read  os.FileInfo // state of the file when it was last read
	conns map[*Conn]struct{}

	refused error // of the present file
}

// Open reads the secrets from a file or from a text. It checks the file for changes until Close.
// Without a file and a text it returns nil.
func Open(file, text string, log *slog.Logger) (*Keys, error) {
	if file == "" && text == "" {
		return nil, nil
	}
	if file != "" && text != "" {
		return nil, errors.New("the cluster secret is given twice: by a file, and by a variable")
	}
	k := &Keys{file: file, log: log, quit: make(chan struct{}), done: make(chan struct{}),
		conns: map[*Conn]struct{}{}, refusals: logging.Repeated{Log: log}}
	var err error
	if k.cert, err = certificate(); err != nil {
		return nil, err
	}
	if file == "" {
		k.set, err = Parse(text)
		close(k.done)
		return k, err
	}
	if k.set, k.read, err = readFile(file); err != nil {
		return nil, err
	}
	// On Windows, Go makes the mode up, and no chmod could change it.
	if runtime.GOOS != "windows" && othersMayRead(k.read.Mode(), ownedByRoot(k.read)) {
		log.Warn("others on this machine may read the cluster secret", "file", file, "advice",
			"chmod 600 "+file)
	}
	go k.watch()
	return k, nil
}

// othersMayRead accepts a file of root that its group may read. Kubernetes and administrators give
// a secret to a service in this way, and with the mode 600, the member could not read it.
func othersMayRead(mode os.FileMode, ofRoot bool) bool {
	if ofRoot {
		mode &^= 0o040
	}
	return mode.Perm()&0o077 != 0
}

func readFile(name string) (set Set, fi os.FileInfo, err error) {
	f, err := os.Open(name)
	if err != nil {
		return set, nil, fmt.Errorf("cluster secret: %w", err)
	}
	defer f.Close()
	if fi, err = f.Stat(); err != nil {
		return set, nil, err
	}
	b, err := io.ReadAll(io.LimitReader(f, mostFile))
	if err == nil {
		set, err = Parse(string(b))
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return set, fi, err
}

// Close stops watching the file. Connections stay open.
func (k *Keys) Close() {
	if k == nil {
		return
	}
	close(k.quit)
	<-k.done
}

func (k *Keys) watch() {
	defer close(k.done)
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-k.quit:
			return
		case <-tick.C:
			k.look()
		}
	}
}

// look reads the file if it has changed. If it cannot be used, the previous secrets stay valid.
func (k *Keys) look() {
	fi, err := os.Stat(k.file)
	k.mu.Lock()
	last, refused := k.read, k.refused
	k.mu.Unlock()
	if err == nil && refused == nil && os.SameFile(fi, last) &&
		fi.ModTime().Equal(last.ModTime()) && fi.Size() == last.Size() {
		return
	}
	set, read, err := readFile(k.file)
	if err != nil && refused != nil && err.Error() == refused.Error() {
		return // it is in the log
	}
	k.mu.Lock()
	k.refused = err
	var gone []*Conn
	if err == nil {
		k.set, k.read = set, read
		for c := range k.conns {
			if !c.counts(&set) {
				gone = append(gone, c)
			}
		}
	}
	k.mu.Unlock()
	if err != nil {
		k.log.Error("the cluster secret file has changed and cannot be used: continuing with the previous secrets", "error", err.Error())
		return
	}
	k.log.Info("the cluster's secrets have changed", "secrets", len(set.Secrets),
		"members-without-one", set.Open, "connections-ended", len(gone))
	for _, c := range gone {
		_ = c.Close()
	}
}

// Refused returns why the file cannot be used as it is now, or nil.
func (k *Keys) Refused() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.refused
}

func (k *Keys) now() *Set {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.set
	return &s
}

// Unprotected reports whether members without a secret may connect.
func (k *Keys) Unprotected() bool { return k == nil || k.now().Open }

// Conn is a connection between members.
type Conn struct {
	net.Conn
	keys   *Keys
	member bool // both sides have proved that they know the secret
	secret Secret
}

// Close closes the connection.
func (c *Conn) Close() error {
	c.keys.mu.Lock()
	delete(c.keys.conns, c)
	c.keys.mu.Unlock()
	return c.Conn.Close()
}

// CloseWrite lets net/http send a response to a client that is still sending, before it closes the
// connection.
func (c *Conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// counts reports whether the present secrets allow the connection.
func (c *Conn) counts(s *Set) bool { return !c.member && s.Open || c.member && s.has(c.secret) }

// note remembers a connection, so that it can be closed when its secret is removed. The secret may
// have been removed just now.
func (k *Keys) note(c *Conn) (net.Conn, error) {
	k.mu.Lock()
	gone := c.member && !k.set.has(c.secret)
	if !gone {
		k.conns[c] = struct{}{}
	}
	k.mu.Unlock()
	if gone {
		_ = c.Conn.Close()
		return nil, errStranger
	}
	return c, nil
}

// Server returns the TLS configuration for http URLs.
func (k *Keys) Server() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{k.cert},
		NextProtos: []string{Protocol}, SessionTicketsDisabled: true}
}

// Accept checks the proof of a member on an accepted connection. A client that does not use
// Protocol is not a member, and Guard decides about its requests. The caller limits the time, and
// closes the connection after an error.
func (k *Keys) Accept(c net.Conn) (net.Conn, error) {
	if k == nil {
		return c, nil
	}
	t, ok := c.(*tls.Conn)
	if !ok || t.ConnectionState().NegotiatedProtocol != Protocol {
		return k.note(&Conn{Conn: c, keys: k})
	}
	derived, err := derive(t)
	if err != nil {
		return nil, err
	}
	s, err := k.now().welcome(t, derived)
	if err != nil {
		return nil, err
	}
	return k.note(&Conn{Conn: c, keys: k, member: true, secret: s})
}

// Dial connects to a member and proves that this member knows the secret. with is the TLS
// configuration for https URLs, and nil for http URLs. The caller must not use it again.
func (k *Keys) Dial(
	ctx context.Context, addr string, dial func() (net.Conn, error), with *tls.Config,
) (net.Conn, error) {
	c, err := dial()
	if err != nil {
		return nil, err
	}
	own := with == nil
	if own {
		// The certificate is not checked, because the secret identifies the member.
		with = &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true}
	}
	s, err := tlsfiles.Secure(ctx, c, with, addr, Protocol, "http/1.1")
	open := k.now().Open
	var plain tls.RecordHeaderError
	switch {
	case own && errors.As(err, &plain) && open:
		if c, err = dial(); err != nil {
			return nil, err
		}
		return k.note(&Conn{Conn: c, keys: k})
	case own && errors.As(err, &plain):
		return nil, errUnprotected(addr)
	case err != nil:
		return nil, err
	}
	t := s.(*tls.Conn)
	switch {
	case t.ConnectionState().NegotiatedProtocol == Protocol:
		common, err := k.greet(ctx, t)
		if err != nil {
			_ = t.Close()
			return nil, GreetingError{err}
		}
		return k.note(&Conn{Conn: t, keys: k, member: true, secret: common})
	case open:
		return k.note(&Conn{Conn: t, keys: k})
	}
	_ = t.Close()
	return nil, errUnprotected(addr)
}

func errUnprotected(addr string) error {
	return fmt.Errorf("the member at %s %w: give it the secret of this member, or allow members without a secret for a while with the line %q in the secret file", addr, errWithoutSecret, unprotected)
}

func (k *Keys) greet(ctx context.Context, t *tls.Conn) (common Secret, err error) {
	ctx, cancel := context.WithTimeout(ctx, greetWithin)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = t.SetDeadline(time.Unix(1, 0)) })()
	derived, err := derive(t)
	if err != nil {
		return common, err
	}
	return k.now().greet(t, derived)
}

// certificate returns a certificate that nobody checks.
func certificate() (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	now := time.Now()
	cert := &x509.Certificate{SerialNumber: big.NewInt(now.UnixNano()),
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(100, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, &key.PublicKey, key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}
