package server

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/api/doctor"
)

// fileErrors has an entry for each kind of file that the member reads again after a change. It is
// nil while the present files are in use.
func (s *Server) fileErrors() map[string]error {
	errs := map[string]error{"peer-tls": s.tls.peers.Refused()}
	if s.tls.clients != nil {
		errs["client-tls"] = s.tls.clients.Refused()
	}
	if s.keys != nil {
		errs["cluster-secret"] = s.keys.Refused()
	}
	if r := s.renewals.Load(); r != nil {
		errs[doctor.PeerRenewal] = r.problem()
	}
	return errs
}

func (s *Server) refusedFiles() map[string]string {
	texts := map[string]string{}
	for kind, err := range s.fileErrors() {
		if err != nil {
			texts[kind] = err.Error()
		}
	}
	return texts
}

var filesRefusedDesc = prometheus.NewDesc("cairn_files_refused",
	"1 if changed TLS files or secrets cannot be used, so that the next start will fail.",
	[]string{"files"}, nil)

type filesCollector struct{ server *Server }

func (filesCollector) Describe(ch chan<- *prometheus.Desc) { ch <- filesRefusedDesc }

func (c filesCollector) Collect(ch chan<- prometheus.Metric) {
	for kind, err := range c.server.fileErrors() {
		refused := 0.0
		if err != nil {
			refused = 1
		}
		ch <- prometheus.MustNewConstMetric(filesRefusedDesc, prometheus.GaugeValue, refused, kind)
	}
}
