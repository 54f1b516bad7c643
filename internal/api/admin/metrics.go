package admin

import (
	"net/http"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/cairn-kv/cairn/internal/api/listener"
)

// metrics are the metrics of the pages themselves.
type metrics struct {
	healthy   prometheus.Counter
	unhealthy prometheus.Counter
	check     *prometheus.GaugeVec
	checks    *prometheus.CounterVec
}

func newMetrics(reg *prometheus.Registry) *metrics {
	m := &metrics{
		healthy: prometheus.NewCounter(prometheus.CounterOpts{Name: "etcd_server_health_success",
			Help: "The total number of successful health checks."}),
		unhealthy: prometheus.NewCounter(prometheus.CounterOpts{Name: "etcd_server_health_failures",
			Help: "The total number of failed health checks."}),
		check: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "etcd_server_healthcheck",
			Help: "The last result of a check: 1 passed, 0 failed."}, []string{"type", "name"}),
		checks: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "etcd_server_healthchecks_total",
			Help: "The total number of results of a check."}, []string{"type", "name", "status"}),
	}
	reg.MustRegister(m.healthy, m.unhealthy, m.check, m.checks)
	reg.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "os_fd_used",
			Help: "The number of open file descriptors."}, openFiles),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "os_fd_limit",
			Help: "The limit of open file descriptors."}, fileLimit),
	)
	return m
}

// declare makes the counters of the checks exist before the first probe.
func (m *metrics) declare(kind string, checks []check) {
	for _, c := range checks {
		m.checks.WithLabelValues(kind, c.name, "success")
		m.checks.WithLabelValues(kind, c.name, "error")
	}
}

func (m *metrics) checked(kind, name string, ok bool) {
	value, status := 0.0, "error"
	if ok {
		value, status = 1, "success"
	}
	m.check.WithLabelValues(kind, name).Set(value)
	m.checks.WithLabelValues(kind, name, status).Inc()
}

// scrape serves the registry. OpenMetrics stays off: it would rename the counters whose names do
// not end in _total.
func scrape(reg *prometheus.Registry) http.Handler {
	page := promhttp.InstrumentMetricHandler(reg, promhttp.HandlerFor(reg, promhttp.HandlerOpts{}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rc := http.NewResponseController(w)
		// The response is in memory until the client has read it. Some writers have no deadlines.
		_ = rc.SetWriteDeadline(time.Now().Add(scrapeWithin))
		defer func() { _ = rc.SetWriteDeadline(time.Time{}) }()
		page.ServeHTTP(w, r)
	})
}

// scrapeWithin is the time that a client has to read the metrics.
const scrapeWithin = 20 * time.Second

func openFiles() float64 {
	d, err := os.Open("/proc/self/fd")
	if err != nil {
		return 0
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	if err != nil {
		return 0
	}
	return float64(len(names) - 1) // without the directory itself
}

func fileLimit() float64 {
	limit, err := listener.FileLimit()
	if err != nil {
		return 0
	}
	return float64(limit)
}
