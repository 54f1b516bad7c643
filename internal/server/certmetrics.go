package server

import (
	"crypto/x509"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

var (
	certLabels    = []string{"flag", "subject", "serial"}
	certStartDesc = prometheus.NewDesc("cairn_certificate_not_before_timestamp_seconds",
		"The Unix time from which a certificate in the file of this flag is valid.",
		certLabels, nil)
	certEndDesc = prometheus.NewDesc("cairn_certificate_not_after_timestamp_seconds",
		"The Unix time at which a certificate in the file of this flag expires.", certLabels, nil)
)

// certCollector reports the certificates in use. A scrape sees a renewed file at once.
type certCollector tlsSources

func (certCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- certStartDesc
	ch <- certEndDesc
}

func (c certCollector) Collect(ch chan<- prometheus.Metric) {
	for prefix, source := range map[string]*tlsfiles.Source{"": c.clients, "peer-": c.peers} {
		if source == nil {
			continue
		}
		certs := source.Certificates()
		collectCerts(ch, prefix+"cert-file", certs.Own)
		collectCerts(ch, prefix+"client-cert-file", certs.Client)
		collectCerts(ch, prefix+"trusted-ca-file", certs.CAs)
	}
}

func collectCerts(ch chan<- prometheus.Metric, flag string, certs []*x509.Certificate) {
	// A repeated series would fail the whole scrape. A renewed CA may keep its serial number.
	latest := map[[3]string]*x509.Certificate{}
	for _, c := range certs {
		subject := strings.ToValidUTF8(c.Subject.String(), "?")
		labels := [3]string{flag, subject, c.SerialNumber.Text(16)}
		if other := latest[labels]; other == nil || c.NotAfter.After(other.NotAfter) {
			latest[labels] = c
		}
	}
	for labels, c := range latest {
		ch <- prometheus.MustNewConstMetric(certStartDesc, prometheus.GaugeValue,
			float64(c.NotBefore.Unix()), labels[:]...)
		ch <- prometheus.MustNewConstMetric(certEndDesc, prometheus.GaugeValue,
			float64(c.NotAfter.Unix()), labels[:]...)
	}
}
