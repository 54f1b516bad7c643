package grpcproxy

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"

	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// Metrics has the metrics of etcd's proxy, and those of its gRPC
// server.
type Metrics struct {
	watchers prometheus.Gauge
	events   prometheus.Counter
	start    *prometheus.CounterVec
	handled  *prometheus.CounterVec
}

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	gauge := func(name, help string) prometheus.Gauge {
		g := prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "etcd", Subsystem: "grpc_proxy",
			Name: name, Help: help})
		reg.MustRegister(g)
		return g
	}
	labels := []string{"grpc_type", "grpc_service", "grpc_method"}
	m := &Metrics{
		watchers: gauge("watchers_coalescing_total", "Watches that use the watch of another client."),
		events: prometheus.NewCounter(prometheus.CounterOpts{
			Namespace: "etcd", Subsystem: "grpc_proxy", Name: "events_coalescing_total",
			Help: "Watch responses that the cluster did not have to send again."}),
		start: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "grpc_server_started_total",
			Help: "Total number of RPCs started on the server."}, labels),
		handled: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "grpc_server_handled_total",
			Help: "Total number of RPCs completed on the server, regardless of success or failure."},
			append(labels, "grpc_code")),
	}
	reg.MustRegister(m.events, m.start, m.handled)
	// The proxy has no cache. Dashboards expect the names.
	for _, name := range []string{"cache_keys_total", "cache_hits_total", "cache_misses_total"} {
		gauge(name, "Always 0: the proxy has no cache.")
	}
	return m
}

// started counts the begin of a call. The caller calls done at its end.
func (m *Metrics) started(name string) (done func(codes.Code)) {
	kind, service, method := "unary", "unknown", "unknown"
	row := methods.Of(name)
	if row.Known() { // clients can invent others
		service, method, _ = strings.Cut(name[1:], "/")
	}
	switch {
	case row.Shape == methods.Duplex:
		kind = "bidi_stream"
	case row.Shape.Streams():
		kind = "server_stream"
	}
	m.start.WithLabelValues(kind, service, method).Inc()
	return func(code codes.Code) {
		m.handled.WithLabelValues(kind, service, method, code.String()).Inc()
	}
}
