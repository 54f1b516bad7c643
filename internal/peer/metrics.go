package peer

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Metrics has the metrics of the connections with peers, under etcd's names.
type Metrics struct {
	sentBytes        *prometheus.CounterVec
	receivedBytes    *prometheus.CounterVec
	sentFailures     *prometheus.CounterVec
	receivedFailures *prometheus.CounterVec
	roundTrip        *prometheus.HistogramVec
	active           *prometheus.GaugeVec
	disconnected     *prometheus.CounterVec
	send             transfers
	receive          transfers
	vectors          []*prometheus.MetricVec // all of the above
}

// transfers has the metrics of snapshot transfers in one direction.
type transfers struct {
	success   *prometheus.CounterVec
	failures  *prometheus.CounterVec
	inflights *prometheus.GaugeVec
	seconds   *prometheus.HistogramVec
}

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	var vectors []*prometheus.MetricVec
	opts := func(name, help string) prometheus.Opts {
		return prometheus.Opts{Namespace: "etcd", Subsystem: "network", Name: name, Help: help}
	}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		v := prometheus.NewCounterVec(prometheus.CounterOpts(opts(name, help)), labels)
		reg.MustRegister(v)
		vectors = append(vectors, v.MetricVec)
		return v
	}
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		v := prometheus.NewGaugeVec(prometheus.GaugeOpts(opts(name, help)), labels)
		reg.MustRegister(v)
		vectors = append(vectors, v.MetricVec)
		return v
	}
	histogram := func(name, help string, start float64, n int,
		labels ...string) *prometheus.HistogramVec {
		v := prometheus.NewHistogramVec(prometheus.HistogramOpts{Namespace: "etcd",
			Subsystem: "network", Name: name, Help: help,
			Buckets: prometheus.ExponentialBuckets(start, 2, n)}, labels)
		reg.MustRegister(v)
		vectors = append(vectors, v.MetricVec)
		return v
	}
	m := &Metrics{
		sentBytes: counter("peer_sent_bytes_total", "The total number of bytes sent to peers.",
			"To"),
		receivedBytes: counter("peer_received_bytes_total",
			"The total number of bytes received from peers.", "From"),
		sentFailures: counter("peer_sent_failures_total",
			"The total number of send failures from peers.", "To"),
		receivedFailures: counter("peer_received_failures_total",
			"The total number of receive failures from peers.", "From"),
		roundTrip: histogram("peer_round_trip_time_seconds",
			"Round-Trip-Time histogram between peers.", 0.0001, 16, "To"),
		active: gauge("active_peers", "The current number of active peer connections.", "Local",
			"Remote"),
		disconnected: counter("disconnected_peers_total", "The total number of disconnected peers.",
			"Local", "Remote"),
		send: transfers{
			success: counter("snapshot_send_success", "Total number of successful snapshot sends.",
				"To"),
			failures: counter("snapshot_send_failures", "Total number of snapshot send failures.",
				"To"),
			inflights: gauge("snapshot_send_inflights_total",
				"Total number of inflight snapshot sends.", "To"),
			seconds: histogram("snapshot_send_total_duration_seconds",
				"Total latency distributions of v3 snapshot sends.", 0.1, 10, "To"),
		},
		receive: transfers{
			success: counter("snapshot_receive_success",
				"Total number of successful snapshot receives.", "From"),
			failures: counter("snapshot_receive_failures",
				"Total number of snapshot receive failures.", "From"),
			inflights: gauge("snapshot_receive_inflights_total",
				"Total number of inflight snapshot receives.", "From"),
			seconds: histogram("snapshot_receive_total_duration_seconds",
				"Total latency distributions of v3 snapshot receives.", 0.1, 10, "From"),
		},
	}
	m.vectors = vectors
	return m
}

// peerMetrics has the metrics of one peer. The zero value counts nothing.
type peerMetrics struct {
	all              *Metrics
	local            string
	remote           string
	sentBytes        prometheus.Counter
	receivedBytes    prometheus.Counter
	sentFailures     prometheus.Counter
	receivedFailures prometheus.Counter
	roundTrip        prometheus.Observer

	mu      sync.Mutex
	dropped bool
}

func (m *Metrics) of(self, other cluster.ID) peerMetrics {
	if m == nil {
		return peerMetrics{}
	}
	to := other.String()
	return peerMetrics{
		all: m, local: self.String(), remote: to,
		sentBytes:        m.sentBytes.WithLabelValues(to),
		receivedBytes:    m.receivedBytes.WithLabelValues(to),
		sentFailures:     m.sentFailures.WithLabelValues(to),
		receivedFailures: m.receivedFailures.WithLabelValues(to),
		roundTrip:        m.roundTrip.WithLabelValues(to),
	}
}

func (f *peerMetrics) sent(bytes int) {
	if f.all != nil {
		f.sentBytes.Add(float64(bytes))
	}
}

func (f *peerMetrics) received(bytes int) {
	if f.all != nil {
		f.receivedBytes.Add(float64(bytes))
	}
}

func (f *peerMetrics) notSent(messages int) {
	if f.all != nil {
		f.sentFailures.Add(float64(messages))
	}
}

func (f *peerMetrics) notReceived() {
	if f.all != nil {
		f.receivedFailures.Inc()
	}
}

func (f *peerMetrics) probed(seconds float64) {
	if f.all != nil {
		f.roundTrip.Observe(seconds)
	}
}

// drop deletes the series of a peer that is gone. Each new member has a new ID, so they would
// pile up.
func (f *peerMetrics) drop() {
	f.unlessDropped(func() {
		f.dropped = true
		for _, v := range f.all.vectors {
			for _, label := range []string{"To", "From", "Remote"} {
				v.DeletePartialMatch(prometheus.Labels{label: f.remote})
			}
		}
	})
}

// unlessDropped runs a change that can create a series. The goroutines of a peer outlive its
// removal, and must not bring its series back.
func (f *peerMetrics) unlessDropped(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all != nil && !f.dropped {
		change()
	}
}

// active counts a peer that has become active or inactive.
func (f *peerMetrics) active(is bool) {
	f.unlessDropped(func() {
		g := f.all.active.WithLabelValues(f.local, f.remote)
		if is {
			g.Inc()
		} else {
			g.Dec()
		}
	})
}

// lost counts a peer that has become inactive without being removed.
func (f *peerMetrics) lost() {
	f.unlessDropped(func() { f.all.disconnected.WithLabelValues(f.local, f.remote).Inc() })
}

// transferBegun counts the start of a transfer in one direction. The returned function counts its
// end.
func (f *peerMetrics) transferBegun(t *transfers) func(seconds float64, err error) {
	f.unlessDropped(func() { t.inflights.WithLabelValues(f.remote).Inc() })
	return func(seconds float64, err error) {
		f.unlessDropped(func() {
			t.inflights.WithLabelValues(f.remote).Dec()
			if err != nil {
				t.failures.WithLabelValues(f.remote).Inc()
				return
			}
			t.success.WithLabelValues(f.remote).Inc()
			t.seconds.WithLabelValues(f.remote).Observe(seconds)
		})
	}
}
