package server

import (
	"crypto/x509"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/test/certs"
)

func TestCertificateMetricsFollowTheFiles(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	issue := func(name string, end int64) certs.Pair {
		return ca.Issue(t, name, nil, func(c *x509.Certificate) { c.NotAfter = time.Unix(end, 0) })
	}
	appendTo := func(to, from certs.Pair) {
		a, err := os.ReadFile(to.Cert)
		require.NoError(t, err)
		b, err := os.ReadFile(from.Cert)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(to.Cert, slices.Concat(a, b), 0o600))
	}
	own, client, root := issue("own", 1), issue("client", 2), issue("root", 3)
	appendTo(own, issue("intermediate", 4))
	appendTo(root, root)
	source, err := tlsfiles.Open(tlsfiles.Options{ClientCert: client.Cert, ClientKey: client.Key,
		Files: tlsfiles.Files{Cert: own.Cert, Key: own.Key, CA: root.Cert}})
	require.NoError(t, err)
	registry := prometheus.NewRegistry()
	registry.MustRegister(certCollector{peers: source})
	ends := func() map[string]float64 {
		families, err := registry.Gather()
		require.NoError(t, err)
		require.Contains(t, families[0].GetName(), "not_after")
		found := map[string]float64{}
		for _, m := range families[0].Metric {
			name := strings.TrimPrefix(m.Label[2].GetValue(), "CN=")
			found[m.Label[0].GetValue()+" "+name] = m.Gauge.GetValue()
		}
		return found
	}
	require.Equal(t, map[string]float64{"peer-cert-file own": 1, "peer-cert-file intermediate": 4,
		"peer-client-cert-file client": 2, "peer-trusted-ca-file root": 3}, ends())

	renewed := map[string]float64{"peer-cert-file renewed": 5,
		"peer-client-cert-file client": 2, "peer-trusted-ca-file root": 3}
	issue("renewed", 5).Copy(t, own.Cert, own.Key)
	require.Equal(t, renewed, ends())

	require.NoError(t, os.Rename(issue("other key", 6).Cert, own.Cert))
	require.Equal(t, renewed, ends(), "the member does not use a certificate without its key")
}
