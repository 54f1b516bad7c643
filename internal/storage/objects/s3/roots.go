package s3

import (
	"crypto/x509"
	"fmt"
	"os"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// roots returns the authorities that may sign the certificate of the server: those of
// AWS_CA_BUNDLE, or of the machine, or else Mozilla's. The container image has none of its own.
func roots() (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if file := env("CA_BUNDLE"); file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
		}
		if !pool.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("AWS_CA_BUNDLE: %s has no certificate in PEM format", file)
		}
		return pool, nil
	}
	if system, err := x509.SystemCertPool(); err != nil || !system.Equal(pool) {
		return system, err
	}
	for root := range bundle.Roots() {
		if cert, err := x509.ParseCertificate(root.Certificate); err == nil {
			pool.AddCertWithConstraint(cert, root.Constraint)
		}
	}
	return pool, nil
}

// followRoots lets new connections see a changed AWS_CA_BUNDLE.
func followRoots() (*x509.CertPool, error) {
	return tlsfiles.FollowCAFile(env("CA_BUNDLE"), roots)
}
