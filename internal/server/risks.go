package server

import (
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// peerRisks returns the ways in which a process that is not a member can read or change all data
// through the peer port.
func (s *Server) peerRisks() (out []string) {
	if !s.keys.Unprotected() {
		return nil
	}
	if s.keys != nil {
		out = append(out, "members without the cluster secret are accepted: remove the line \"none\" from the secret file when all members have a secret")
	}
	t := &s.cfg.PeerTLS
	verifies := t.TrustedCAFile != "" || t.ClientCertAuth || len(t.AllowedCNs)+
		len(t.AllowedHostnames) > 0
	for _, u := range s.cfg.ListenPeerURLs {
		switch {
		case isLocal(u):
		case !serverurl.IsSecure(u) || !verifies:
			out = append(out, fmt.Sprintf("everyone who can connect to %s can read and change all data: no certificate or secret is required", u.String()))
		case len(t.AllowedCNs)+len(t.AllowedHostnames) == 0 && sameAuthority(t.TrustedCAFile,
			s.cfg.ClientTLS.TrustedCAFile):
			out = append(out, fmt.Sprintf("every client can connect to %s with its certificate, and read and change all data: clients and members have the same CA, and --peer-cert-allowed-cn is not set", u.String()))
		}
	}
	return out
}

func (s *Server) warnOfPeerRisks() {
	for _, risk := range s.peerRisks() {
		s.log.Warn("the peer port is not protected: "+risk, "advice", "give all members the same --cluster-secret-file, made by `cairn secret new`")
	}
}

// isLocal reports whether only this machine can reach a URL.
func isLocal(u url.URL) bool {
	ip := net.ParseIP(u.Hostname())
	return !serverurl.IsTCP(u) || u.Hostname() == "localhost" || ip != nil && ip.IsLoopback()
}

// sameAuthority reports whether two files have a certificate in common. A file that cannot be read
// has none.
func sameAuthority(a, b string) bool {
	ours, _ := tlsfiles.ReadCertificates(a)
	theirs, _ := tlsfiles.ReadCertificates(b)
	return slices.ContainsFunc(ours, func(c *x509.Certificate) bool {
		return slices.ContainsFunc(theirs, c.Equal)
	})
}
