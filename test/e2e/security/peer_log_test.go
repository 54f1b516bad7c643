//go:build e2e

package security

import (
	"crypto/tls"
	"net/http"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Scripts wait for this line of etcd.
func TestTheLogNamesARefusedPeer(t *testing.T) {
	line := regexp.MustCompile(
		`rejected connection on peer endpoint.*client certificate authentication failed.*stranger`)
	ca := certs.NewCA(t, "members")
	own := ca.Issue(t, "member", []string{"127.0.0.1", "member"})
	for _, flag := range []string{"--peer-cert-allowed-cn", "--peer-cert-allowed-hostname"} {
		m := process.NewMember(t, "a", append(pairFlags("peer-", own, ca), flag, "member")...)
		m.PeerTLS = true
		m.Start()
		ask := func(p certs.Pair) error {
			return getOverTLS(m.PeerURL()+"/version",
				&tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{p.TLS(t)}})
		}
		require.NoError(t, ask(own), flag)
		require.Error(t, ask(ca.Issue(t, "stranger", local)), flag)
		testtime.Until(t, "the log of "+flag, func() bool {
			return line.MatchString(m.Out.String())
		})
	}
}

func getOverTLS(url string, cfg *tls.Config) error {
	c := http.Client{Timeout: testtime.Patience,
		Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}
	r, err := c.Get(url)
	if err != nil {
		return err
	}
	return r.Body.Close()
}
