package tlsfiles

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// Options configures TLS for a server: for the connections that it accepts and for those that it
// dials.
type Options struct {
	Files // the server's certificate and key, and the CAs for the certificates of others
	// ClientCert and ClientKey are the certificate for connections that the server dials. If they
	// are empty, the server's own certificate is used.
	ClientCert string
	ClientKey  string
	CRL        string // file with revoked certificates, "" for none

	// RequireClient requires client certificates even if there is no CA file. They are then checked
	// against the CAs of the system.
	RequireClient bool
	// AllowedCNs and AllowedHostnames list the names that certificates of clients and servers may
	// have. At most one of the two is set. If one is set, clients must have a certificate.
	AllowedCNs       []string
	AllowedHostnames []string
	// CheckAddress refuses a client whose address does not match the addresses and host names in
	// its certificate.
	CheckAddress bool
	Resolver     Resolver // for CheckAddress; nil for the resolver of the system

	MinVersion   uint16
	MaxVersion   uint16
	CipherSuites []uint16 // for TLS 1.2; nil for Go's default

	ServerName string // name that servers' certificates must have, instead of the host in the URL
	SkipVerify bool   // dial without checking certificates
	DialError  error  // if it is set, each dialed connection fails with it

	Logger *slog.Logger // nil for none
}

// Source provides the TLS configuration and follows changes of the files. New connections use the
// changed files. If they cannot be used, Source logs an error and continues with the previous
// content. Any goroutine may call its methods.
type Source struct {
	opts Options
	mu   sync.Mutex
	read []stamp  // state of the files when they were read
	bad  []stamp  // state of the files when they could not be used
	now  *content // never nil
	why  error    // of bad; nil if the files are in use
}

// stamp is the state of a file. Two stamps differ if the file has changed between them.
type stamp struct{ fi os.FileInfo } // nil if the file could not be examined

func (s stamp) same(o stamp) bool {
	if s.fi == nil || o.fi == nil {
		return s.fi == o.fi
	}
	return os.SameFile(s.fi, o.fi) && s.fi.ModTime().Equal(o.fi.ModTime()) &&
		s.fi.Size() == o.fi.Size()
}

func sameFiles(a, b []stamp) bool { return slices.EqualFunc(a, b, stamp.same) }

// content is the configuration from one version of the files.
type content struct {
	server  *tls.Config
	client  *tls.Config
	roots   *x509.CertPool // nil for the CAs of the system
	revoked map[string]bool
	loaded  Certificates

	generation int
}

// Open reads the files. It returns an error if they or the options are not valid.
func Open(o Options) (*Source, error) {
	switch {
	case len(o.AllowedCNs) > 0 && len(o.AllowedHostnames) > 0:
		return nil,
			fmt.Errorf("AllowedCNs and AllowedHostnames are mutually exclusive (cns=%v, hostnames=%v)", o.AllowedCNs, o.AllowedHostnames)
	case (o.ClientCert == "") != (o.ClientKey == ""):
		return nil,
			fmt.Errorf("ClientKeyFile and ClientCertFile must both be present[key: %v, cert: %v]",
				o.ClientKey, o.ClientCert)
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Resolver == nil {
		o.Resolver = net.DefaultResolver
	}
	s := &Source{opts: o, read: o.stat()}
	var err error
	s.now, err = s.load()
	return s, err
}

// stat returns the state of all files.
func (o *Options) stat() (out []stamp) {
	for _, name := range []string{o.Cert, o.Key, o.ClientCert, o.ClientKey, o.CA, o.CRL} {
		if name == "" {
			continue
		}
		fi, _ := os.Stat(name) // nil with an error
		out = append(out, stamp{fi})
	}
	return out
}

// current reads the files again if they have changed, and returns the configuration to use.
func (s *Source) current() *content {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refresh(false)
}

// Refused returns why the present files cannot be used, or nil. It tries them again, because a
// repair of their owner or mode changes no stamp.
func (s *Source) Refused() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refresh(true)
	return s.why
}

func (s *Source) refresh(retry bool) *content {
	is := s.opts.stat()
	if sameFiles(is, s.read) {
		s.bad, s.why = nil, nil
		return s.now
	}
	known := sameFiles(is, s.bad)
	if known && !retry {
		return s.now
	}
	c, err := s.load()
	if s.why = err; err != nil && known {
		return s.now
	}
	if err != nil {
		// A certificate and its key are replaced one after the other. In between they do not match.
		s.bad = is
		s.opts.Logger.Error("TLS files have changed and cannot be used: continuing with the previous ones", "error", err.Error())
		return s.now
	}
	c.generation = s.now.generation + 1
	s.now = c
	s.read = is
	s.bad = nil
	s.opts.Logger.Info("TLS files have changed and been read", "cert", s.opts.Cert, "trusted-ca",
		s.opts.CA, "crl", s.opts.CRL)
	return c
}

// load reads the files.
func (s *Source) load() (*content, error) {
	o := &s.opts
	c := &content{}
	pair, err := o.pair()
	if err != nil {
		return nil, err
	}
	shown := pair
	if o.ClientCert != "" {
		if shown, err = (Files{Cert: o.ClientCert, Key: o.ClientKey}).pair(); err != nil {
			return nil, err
		}
	}
	if c.loaded.CAs, err = o.authorities(); err != nil {
		return nil, err
	}
	c.roots, c.loaded.Own = pool(c.loaded.CAs), parseChain(pair)
	if o.ClientCert != "" {
		c.loaded.Client = parseChain(shown)
	}
	if o.CRL != "" {
		if c.revoked, err = readCRL(o.CRL); err != nil {
			return nil, err
		}
	}
	base := tls.Config{MinVersion: max(o.MinVersion, tls.VersionTLS12), MaxVersion: o.MaxVersion,
		CipherSuites: o.CipherSuites}
	c.client = base.Clone()
	c.client.RootCAs = c.roots
	c.client.ServerName = o.ServerName
	c.client.InsecureSkipVerify = o.SkipVerify
	c.client.Certificates = shown
	if len(shown) > 0 {
		// Go would hold back a certificate of an unknown issuer, and so hide the cause.
		c.client.GetClientCertificate = func(
			*tls.CertificateRequestInfo,
		) (*tls.Certificate, error) {
			return &shown[0], nil
		}
	}
	c.client.VerifyConnection = func(cs tls.ConnectionState) error {
		switch {
		case o.DialError != nil:
			return o.DialError
		case o.SkipVerify: // the names of such a certificate prove nothing
			return c.checkRevoked(&cs)
		}
		return s.judge(c, &cs)
	}

	c.server = base.Clone()
	c.server.Certificates = pair
	// A session ticket would still be valid after a change of the CAs or the revocation list.
	c.server.SessionTicketsDisabled = true
	if o.CA != "" || o.RequireClient || o.named() {
		c.server.ClientAuth, c.server.ClientCAs = tls.RequireAndVerifyClientCert, c.roots
	}
	c.server.VerifyConnection = func(cs tls.ConnectionState) error { return s.judge(c, &cs) }
	return c, nil
}

func (o *Options) named() bool { return len(o.AllowedCNs) > 0 || len(o.AllowedHostnames) > 0 }

func (c *content) checkRevoked(cs *tls.ConnectionState) error {
	for _, cert := range cs.PeerCertificates {
		if c.revoked[cert.SerialNumber.String()] {
			return fmt.Errorf("the certificate with serial number %x is revoked", cert.SerialNumber)
		}
	}
	return nil
}

// judge checks the certificate of the other side. Go has already verified its chain.
func (s *Source) judge(c *content, cs *tls.ConnectionState) error {
	if len(cs.PeerCertificates) == 0 {
		return nil
	}
	o := &s.opts
	if err := c.checkRevoked(cs); err != nil || !o.named() {
		return err
	}
	if len(cs.VerifiedChains) == 0 {
		return errors.New(
			"client certificate authentication failed: the certificate was not verified")
	}
	leaf := cs.VerifiedChains[0][0]
	if slices.Contains(o.AllowedCNs, leaf.Subject.CommonName) {
		return nil
	}
	for _, name := range o.AllowedHostnames {
		if leaf.VerifyHostname(name) == nil {
			return nil
		}
	}
	return fmt.Errorf("client certificate authentication failed: %q is not an allowed name",
		leaf.Subject.CommonName)
}

// lookUpWithin limits how long a client waits while the names in its certificate are looked up.
const lookUpWithin = 5 * time.Second

// Server returns the configuration for a listener. protocols lists the supported protocols, the
// preferred one first.
func (s *Source) Server(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			now := s.current()
			c := now.server.Clone()
			c.NextProtos = protocols
			if s.opts.CheckAddress && hello.Conn.RemoteAddr().Network() == "tcp" {
				c.VerifyConnection = func(cs tls.ConnectionState) error {
					if err := s.judge(now, &cs); err != nil || len(cs.PeerCertificates) == 0 {
						return err
					}
					ctx, cancel := context.WithTimeout(hello.Context(), lookUpWithin)
					defer cancel()
					return checkAddress(ctx, s.opts.Resolver, cs.PeerCertificates[0],
						hello.Conn.RemoteAddr().String())
				}
			}
			return c, nil
		},
	}
}

// Cert returns the name of the certificate file.
func (s *Source) Cert() string { return s.opts.Cert }

// Ends returns when the first of the own certificates expires. It is zero if there is none.
func (s *Source) Ends() (first time.Time) {
	now := s.current()
	for _, c := range slices.Concat(now.server.Certificates, now.client.Certificates) {
		if c.Leaf != nil && (first.IsZero() || c.Leaf.NotAfter.Before(first)) {
			first = c.Leaf.NotAfter
		}
	}
	return first
}

// Client returns the configuration for one dialed connection. The caller asks again for each
// connection, because the files may change.
func (s *Source) Client() *tls.Config { return s.current().client.Clone() }
