package tlsfiles

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
)

// Generation counts how often the Source has begun to use changed files.
func (s *Source) Generation() int { return s.current().generation }

// SelfTest returns why a peer with the same options and CAs would refuse the own certificates, or
// nil. hosts are those that peers dial.
func (s *Source) SelfTest(hosts []string) error {
	c, o := s.current(), &s.opts
	if !o.SkipVerify {
		for _, host := range hosts {
			name := cmp.Or(o.ServerName, host)
			err := s.verifyOwn(c, c.loaded.Own, name, x509.ExtKeyUsageServerAuth)
			if err != nil {
				return fmt.Errorf("%s, as a server's certificate: %w", o.Cert, err)
			}
		}
	}
	if c.server.ClientAuth == tls.NoClientCert {
		return nil
	}
	file, chain := o.Cert, c.loaded.Own
	if o.ClientCert != "" {
		file, chain = o.ClientCert, c.loaded.Client
	}
	if err := s.verifyOwn(c, chain, "", x509.ExtKeyUsageClientAuth); err != nil {
		return fmt.Errorf("%s, as a client's certificate: %w", file, err)
	}
	return nil
}

func (s *Source) verifyOwn(
	c *content, chain []*x509.Certificate, host string, usage x509.ExtKeyUsage,
) error {
	if len(chain) == 0 {
		return nil
	}
	verified, err := chain[0].Verify(x509.VerifyOptions{DNSName: host, Roots: c.roots,
		Intermediates: pool(chain[1:]), KeyUsages: []x509.ExtKeyUsage{usage}})
	if err != nil {
		return err
	}
	return s.judge(c, &tls.ConnectionState{PeerCertificates: chain, VerifiedChains: verified})
}
