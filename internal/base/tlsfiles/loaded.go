package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
)

// Certificates has all certificates of each file, also the intermediate ones.
type Certificates struct {
	Own    []*x509.Certificate // of Options.Cert
	Client []*x509.Certificate // of Options.ClientCert
	CAs    []*x509.Certificate // of Options.CA
}

// Certificates returns those that new connections use. The caller must not change them.
func (s *Source) Certificates() Certificates { return s.current().loaded }

// parseChain skips an invalid intermediate certificate: only the other side judges those.
func parseChain(pairs []tls.Certificate) (chain []*x509.Certificate) {
	for _, pair := range pairs {
		for _, der := range pair.Certificate {
			if cert, err := x509.ParseCertificate(der); err == nil {
				chain = append(chain, cert)
			}
		}
	}
	return chain
}

// pool returns nil for no CAs, which means those of the system.
func pool(cas []*x509.Certificate) *x509.CertPool {
	if len(cas) == 0 {
		return nil
	}
	p := x509.NewCertPool()
	for _, ca := range cas {
		p.AddCert(ca)
	}
	return p
}
