package config

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADemandForCertificatesNeedsACAFile(t *testing.T) {
	secure := []url.URL{{Scheme: "https", Host: "127.0.0.1:1"}}
	for name, demand := range map[string]TLSConfig{
		"client-cert-auth":      {ClientCertAuth: true},
		"cert-allowed-cn":       {AllowedCNs: []string{"a"}},
		"cert-allowed-hostname": {AllowedHostnames: []string{"a"}},
	} {
		demand.CertFile, demand.KeyFile = "cert.pem", "key.pem"
		for port, prefix := range []string{"", "", "", "peer-"} {
			c := Default()
			side := map[string]*TLSConfig{"": &c.ClientTLS, "peer-": &c.PeerTLS}[prefix]
			*side = demand
			require.NoError(t, c.CheckTLS(), "a port without TLS ignores the option")

			*[]*[]url.URL{&c.ListenClientURLs, &c.ListenClientHTTPURLs, &c.ListenMetricsURLs,
				&c.ListenPeerURLs}[port] = secure
			require.ErrorContains(t, c.CheckTLS(), "without --"+prefix+"trusted-ca-file")
			require.ErrorContains(t, c.CheckTLS(), name)

			side.TrustedCAFile = "ca.pem"
			require.NoError(t, c.CheckTLS())

			side.TrustedCAFile, side.CertFile, side.KeyFile, side.AutoTLS = "", "", "", true
			require.ErrorContains(t, c.CheckTLS(), "etcd ignores beside --"+prefix+"auto-tls")
		}
	}
}
