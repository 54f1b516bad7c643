package server

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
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

// sameAuthority reports whether two files have a certificate in common.
func sameAuthority(a, b string) bool {
	theirs := certificatesOf(b)
	return slices.ContainsFunc(certificatesOf(a), func(c []byte) bool {
		return slices.ContainsFunc(theirs, func(o []byte) bool { return bytes.Equal(c, o) })
	})
}

// certificatesOf returns the certificates in a file. It returns none if the file cannot be read:
// openTLS has reported that error.
func certificatesOf(file string) (out [][]byte) {
	rest, err := os.ReadFile(file)
	if err != nil {
		return nil
	}
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return out
		}
		out = append(out, block.Bytes)
	}
}
