package inspect

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func certificate(name string, left time.Duration) *x509.Certificate {
	cert := &x509.Certificate{NotAfter: time.Now().Add(left)}
	cert.Subject.CommonName = name
	return cert
}

func TestAClientCountsWhileItIsConnectedAndADayLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c ClientCertificates
		closed := c.Note(certificate("shop", time.Hour), "10.0.0.1:1")
		c.Note(certificate("shop", 2*time.Hour), "10.0.0.1:2")()
		require.Equal(t, 2*time.Hour, time.Until(c.list()[0].Ends), "the newest handshake counts")

		time.Sleep(10 * certificateKept)
		require.Len(t, c.list(), 1)
		closed()
		time.Sleep(24 * time.Hour)
		require.Len(t, c.list(), 1)
		time.Sleep(2 * time.Hour)
		require.Empty(t, c.list())
	})
}

func TestManyClientsDoNotHideACertificateThatEnds(t *testing.T) {
	var c ClientCertificates
	c.Note(certificate("urgent", time.Hour), "10.0.0.1:1")()
	for i := range maxCertificates + 100 {
		c.Note(certificate(fmt.Sprint(i), 1000*time.Hour), "10.0.0.1:1")
	}
	require.Len(t, c.list(), maxCertificates)
	require.Contains(t, c.clients, certifiedClient{"urgent", "10.0.0.1"})
}

func TestCertificatesWithoutASubjectDoNotHideEachOther(t *testing.T) {
	var c ClientCertificates
	c.Note(&x509.Certificate{DNSNames: []string{"shop.example.com"}}, "10.0.0.1:1")
	c.Note(&x509.Certificate{URIs: []*url.URL{{Scheme: "spiffe", Host: "cart"}}}, "10.0.0.1:2")
	require.Contains(t, c.clients, certifiedClient{"shop.example.com", "10.0.0.1"})
	require.Contains(t, c.clients, certifiedClient{"spiffe://cart", "10.0.0.1"})
}
