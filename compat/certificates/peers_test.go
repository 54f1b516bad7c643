package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/pkg/v3/transport"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/testtime"
)

// greetAll sends a byte to each peer that a listener accepts.
func greetAll(t *testing.T, l net.Listener) {
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write([]byte{1})
			_ = conn.Close()
		}
	}()
}

func accepts(t *testing.T, l net.Listener, from int, pair tls.Certificate) bool {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 9, byte(from))}}
	conn, err := dialer.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	require.NoError(t, conn.SetDeadline(time.Now().Add(testtime.Patience)))
	got, _ := io.ReadAll(tls.Client(conn, &tls.Config{InsecureSkipVerify: true,
		Certificates: []tls.Certificate{pair}, CurvePreferences: []tls.CurveID{tls.X25519}}))
	return len(got) > 0
}

func peerCertificates(t *testing.T, ca *certs.CA) map[string]certs.Pair {
	all := map[string]certs.Pair{
		"revoked":    ca.Issue(t, "member", nil),
		"other name": ca.Issue(t, "Member", nil),
		"other CA":   certs.NewCA(t, "ca").Issue(t, "member", nil),
		"expired": ca.Issue(t, "member", nil,
			func(c *x509.Certificate) { c.NotAfter = c.NotBefore }),
	}
	for _, usage := range [][]x509.ExtKeyUsage{nil, {x509.ExtKeyUsageAny},
		{x509.ExtKeyUsageServerAuth}, {x509.ExtKeyUsageClientAuth}} {
		all[fmt.Sprint("usage ", usage)] = ca.Issue(t, "member", nil,
			func(c *x509.Certificate) { c.ExtKeyUsage = usage })
	}
	for _, name := range []string{"m1.db.test", "pod-1.m1.db.test", "*.db.test", "*.m1.db.test",
		"*.*.db.test", "m*.db.test", "db.test", "127.0.9.1"} {
		for _, hosts := range [][]string{{name}, {"127.0.9.2", name}, {"gone.test", name}} {
			all[fmt.Sprint(hosts)] = ca.Issue(t, "member", hosts)
		}
	}
	return all
}

func TestBothAcceptTheSamePeers(t *testing.T) {
	useFakeDNS(t)
	ca, crl := certs.NewCA(t, "ca"), filepath.Join(t.TempDir(), "crl.der")
	own, peers := ca.Issue(t, "member", nil), peerCertificates(t, ca)
	ca.Revoke(t, crl, peers["revoked"])
	for option, o := range map[string]tlsfiles.Options{
		"default":      {CheckAddress: true},
		"any address":  {CRL: crl},
		"allowed CN":   {CheckAddress: true, AllowedCNs: []string{"member"}},
		"allowed host": {CheckAddress: true, AllowedHostnames: []string{"m1.db.test"}},
	} {
		etcd, err := transport.NewListener("127.0.0.1:0", "https", &transport.TLSInfo{
			CertFile: own.Cert, KeyFile: own.Key, TrustedCAFile: ca.File, CRLFile: o.CRL,
			AllowedCNs: o.AllowedCNs, AllowedHostnames: o.AllowedHostnames,
			SkipClientSANVerify: !o.CheckAddress})
		require.NoError(t, err)
		greetAll(t, etcd)
		o.Files = tlsfiles.Files{Cert: own.Cert, Key: own.Key, CA: ca.File}
		source, err := tlsfiles.Open(o)
		require.NoError(t, err)
		cairn, err := tls.Listen("tcp", "127.0.0.1:0", source.Server())
		require.NoError(t, err)
		greetAll(t, cairn)
		outcomes := map[bool]int{}
		for name, peer := range peers {
			for from, reverse := range reverseNames {
				want := accepts(t, etcd, from, peer.TLS(t))
				outcomes[want]++
				assert.Equal(t, want, accepts(t, cairn, from, peer.TLS(t)),
					"%s: %s from 127.0.9.%d (%s)", option, name, from, reverse)
			}
		}
		require.Len(t, outcomes, 2, option)
	}
	names, err := net.LookupAddr("127.0.9.2")
	require.NoError(t, err)
	require.Equal(t, reverseNames[2:3], names, "the fake DNS was in use")
}
