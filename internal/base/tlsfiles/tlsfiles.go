// Package tlsfiles makes TLS configurations from certificate files, for clients and for servers.
// The files may change while a program runs.
package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
)

// Files has the names of PEM files. An empty name means no file.
type Files struct {
	Cert string
	Key  string
	CA   string
}

// Config returns the configuration for a client. The certificate is read again at every handshake,
// so that it can be renewed while a command runs. Current reads the CA file again.
func (f Files) Config() (*tls.Config, error) {
	pair, err := f.pair()
	if err != nil {
		return nil, err
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if pair != nil {
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := f.pair()
			if err != nil {
				return nil, err
			}
			return &pair[0], nil
		}
	}
	c.RootCAs, err = FollowCAFile(f.CA, func() (*x509.CertPool, error) {
		cas, err := f.authorities()
		return pool(cas), err
	})
	return c, err
}

// pair returns the certificate with its key, if there is one.
func (f Files) pair() ([]tls.Certificate, error) {
	if (f.Cert == "") != (f.Key == "") {
		return nil, fmt.Errorf("KeyFile and CertFile must both be present[key: %v, cert: %v]",
			f.Key, f.Cert)
	}
	if f.Cert == "" {
		return nil, nil
	}
	pair, err := LoadPair(f.Cert, f.Key)
	if err != nil {
		return nil, err
	}
	return []tls.Certificate{pair}, nil
}

// authorities returns the CAs in the file, or nil if no file is configured. One invalid CA makes
// the whole file invalid.
func (f Files) authorities() (cas []*x509.Certificate, err error) {
	if f.CA == "" {
		return nil, nil
	}
	return ReadCertificates(f.CA)
}
