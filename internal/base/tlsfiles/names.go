package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
)

// The names of the CAs of "cairn cluster new". A space and a random word follow.
const (
	ClientCA = "cairn CA"
	PeerCA   = "cairn peer CA"
)

// IssuedBy reports whether c claims to come from ClientCA or PeerCA. It is only good for advice.
func IssuedBy(c *x509.Certificate, ca string) bool {
	return strings.HasPrefix(c.Issuer.CommonName, ca+" ")
}

// ClientName returns the common name of the certificate that a client shows. Members may take it
// for the name of a user.
func ClientName(cfg *tls.Config) (string, error) {
	if cfg == nil || cfg.GetClientCertificate == nil {
		return "", nil
	}
	pair, err := cfg.GetClientCertificate(nil)
	if err != nil || len(pair.Certificate) == 0 {
		return "", err
	}
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return "", err
	}
	return leaf.Subject.CommonName, nil
}
