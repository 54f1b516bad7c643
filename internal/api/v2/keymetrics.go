package v2

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
)

// readCounts counts the reads that this member has served.
type readCounts struct {
	plain     readOutcomes
	recursive readOutcomes
	watches   atomic.Uint64 // number of watch requests
}

type readOutcomes struct {
	ok     atomic.Uint64
	failed atomic.Uint64
}

func (c *readCounts) read(recursive, ok bool) {
	of := &c.plain
	if recursive {
		of = &c.recursive
	}
	if ok {
		of.ok.Add(1)
	} else {
		of.failed.Add(1)
	}
}

func (c *readCounts) all() v2tree.Counts {
	return v2tree.Counts{
		Success: c.plain.ok.Load() + c.recursive.ok.Load(),
		Fail:    c.plain.failed.Load() + c.recursive.failed.Load(),
	}
}

// keyMetrics has the metrics of /v2/keys, under the same names as in etcd (H-05).
type keyMetrics struct {
	received *prometheus.CounterVec
	failed   *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	charted  latency.Set
}

func newKeyMetrics() *keyMetrics {
	return &keyMetrics{
		received: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "etcd_http_received_total",
			Help: "Counter of requests received into the system (successfully parsed and authd)."}, []string{"method"}),
		failed: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "etcd_http_failed_total",
			Help: "Counter of handle failures of requests (non-watches), by method (GET/PUT etc.) and code (400, 500 etc.)."}, []string{"method", "code"}),
		seconds: prometheus.NewHistogramVec(
			prometheus.HistogramOpts{Name: "etcd_http_successful_duration_seconds",
				Help:    "Bucketed histogram of processing time (s) of successfully handled requests (non-watches), by method (GET/PUT etc.).",
				Buckets: prometheus.ExponentialBuckets(0.0005, 2, 13)},
			[]string{"method"},
		),
	}
}

// begun counts a request, and returns the function that counts its end. Watches are not counted.
func (m *keyMetrics) begun(method string, quorum bool) func(error) {
	charted := m.charted.Writes
	if method == http.MethodGet || method == http.MethodHead {
		charted = m.charted.Reads
	}
	if method == http.MethodGet && quorum {
		method = "QGET"
	}
	m.received.WithLabelValues(method).Inc()
	began := time.Now()
	return func(err error) {
		took := time.Since(began)
		charted.Add(took)
		if err == errCancelled || errors.Is(err, context.Canceled) {
			return // the client has left, which is no failure of the member
		}
		if err != nil {
			m.failed.WithLabelValues(method, strconv.Itoa(keyStatus(err))).Inc()
			return
		}
		m.seconds.WithLabelValues(method).Observe(took.Seconds())
	}
}

// Chart also counts reads and writes for the console. Call it before the first request.
func (k *Keys) Chart(to latency.Set) { k.metrics.charted = to }

// Register registers the metrics of the keys.
func (k *Keys) Register(reg prometheus.Registerer) {
	reg.MustRegister(k.metrics.received, k.metrics.failed, k.metrics.seconds, storeMetrics{k})
}

// storeMetrics reads the counts of the tree when the metrics are collected.
type storeMetrics struct{ *Keys }

var (
	storeReads = prometheus.NewDesc("etcd_debugging_store_reads_total", "Total number of reads action by (get/getRecursive), local to this member.",
		[]string{"action"}, nil)
	storeReadsFailed = prometheus.NewDesc("etcd_debugging_store_reads_failed_total",
		"Failed read actions by (get/getRecursive), local to this member.", []string{"action"}, nil)
	storeWrites = prometheus.NewDesc(
		"etcd_debugging_store_writes_total",
		"Total number of writes (e.g. set/compareAndDelete) seen by this member.",
		[]string{"action"},
		nil,
	)
	storeWritesFailed = prometheus.NewDesc(
		"etcd_debugging_store_writes_failed_total",
		"Failed write actions (e.g. set/compareAndDelete), seen by this member.",
		[]string{"action"},
		nil,
	)
	storeExpires = prometheus.NewDesc("etcd_debugging_store_expires_total", "Total number of expired keys.", nil, nil)
	storeWatches = prometheus.NewDesc("etcd_debugging_store_watch_requests_total",
		"Total number of incoming watch requests (new or reestablished).", nil, nil)
	storeWatchers = prometheus.NewDesc("etcd_debugging_store_watchers", "Count of currently active watchers.", nil, nil)
)

// Describe implements prometheus.Collector.
func (storeMetrics) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{storeReads, storeReadsFailed, storeWrites,
		storeWritesFailed, storeExpires, storeWatches, storeWatchers} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (s storeMetrics) Collect(to chan<- prometheus.Metric) {
	counter := func(d *prometheus.Desc, n uint64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	counter(storeReads, s.reads.plain.ok.Load(), "get")
	counter(storeReads, s.reads.recursive.ok.Load(), "getRecursive")
	counter(storeReadsFailed, s.reads.plain.failed.Load(), "get")
	counter(storeReadsFailed, s.reads.recursive.failed.Load(), "getRecursive")
	st := s.View().TreeStats
	for _, w := range writesOf(st) {
		counter(storeWrites, w.n.Success, w.action.String())
		counter(storeWritesFailed, w.n.Fail, w.action.String())
	}
	counter(storeExpires, st.Expired)
	counter(storeWatches, s.reads.watches.Load())
	to <- prometheus.MustNewConstMetric(storeWatchers, prometheus.GaugeValue,
		float64(s.log.Paths().Len()))
}

type writeCount struct {
	action v2tree.Action
	n      v2tree.Counts
}

// writesOf returns the counts of writes in the order of /v2/stats/store.
func writesOf(st v2tree.Stats) []writeCount {
	return []writeCount{
		{v2tree.Set, st.Sets},
		{v2tree.Delete, st.Deletes},
		{v2tree.Update, st.Updates},
		{v2tree.Create, st.Creates},
		{v2tree.CompareAndSwap, st.Swaps},
		{v2tree.CompareAndDelete, st.DeleteIfs},
	}
}
