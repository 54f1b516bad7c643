package inspect

import (
	"cmp"
	"crypto/x509"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/api/doctor"
)

const (
	// maxCertificates bounds the clients whose certificates a member remembers.
	maxCertificates = 1024
	// maxSubject bounds the characters of a name. X.509 allows a common name no more.
	maxSubject = 64
	// certificateKept is how long a client without a connection counts. A daily job stays in view.
	certificateKept = 25 * time.Hour
)

// ClientCertificates remembers the certificate that each client has last shown in a handshake. A
// client is a name on a machine. The zero value is ready for use.
type ClientCertificates struct {
	mu      sync.Mutex
	clients map[certifiedClient]*shownCertificate
}

type certifiedClient struct {
	name string
	host string
}

type shownCertificate struct {
	doctor.ClientCertificate
	open   int       // connections of the client
	closed time.Time // when the last one has ended
}

func (s *shownCertificate) stale(now time.Time) bool {
	return s.open == 0 && now.Sub(s.closed) > certificateKept
}

// Note takes the verified certificate of a new connection from a host and port. The caller calls
// closed when the connection ends.
func (c *ClientCertificates) Note(cert *x509.Certificate, from string) (closed func()) {
	name := []rune(certificateName(cert))
	client := certifiedClient{string(first(name, maxSubject)), address.Host(from)}
	now := time.Now()

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.clients == nil {
		c.clients = map[certifiedClient]*shownCertificate{}
	}
	shown := cmp.Or(c.clients[client], &shownCertificate{})
	shown.ClientCertificate = doctor.ClientCertificate{Name: client.name, Host: client.host,
		Begins: cert.NotBefore, Ends: cert.NotAfter, Shown: now}
	shown.open++
	c.clients[client] = shown
	if len(c.clients) > maxCertificates {
		c.evict(now)
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		shown.open--
		shown.closed = time.Now()
	}
}

// certificateName also names one without a subject, as cert-manager and SPIFFE issue them.
// Otherwise all those of one machine would count as one client, and hide each other.
func certificateName(cert *x509.Certificate) string {
	names := append([]string{cert.Subject.CommonName, cert.Subject.String()}, cert.DNSNames...)
	for _, uri := range cert.URIs {
		names = append(names, uri.String())
	}
	return cmp.Or(append(names, cert.EmailAddresses...)...)
}

// evict forgets a client that has gone, or else the one whose certificate lasts longest.
func (c *ClientCertificates) evict(now time.Time) {
	var victim *shownCertificate
	for _, shown := range c.clients {
		if shown.stale(now) {
			victim = shown
			break
		}
		if victim == nil || shown.Ends.After(victim.Ends) {
			victim = shown
		}
	}
	delete(c.clients, certifiedClient{victim.Name, victim.Host})
}

// list also has certificates that last long: another member may know only the one before.
func (c *ClientCertificates) list() (out []doctor.ClientCertificate) {
	if c == nil {
		return nil
	}
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.clients, func(_ certifiedClient, s *shownCertificate) bool {
		return s.stale(now)
	})
	out = slices.Grow(out, len(c.clients))
	for _, shown := range c.clients {
		out = append(out, shown.ClientCertificate)
	}
	return out
}
