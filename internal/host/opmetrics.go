package host

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/cairn-kv/cairn/internal/state/machine"
)

// opMetrics has the sums of machine.OpCounts.
type opMetrics struct {
	ranges   prometheus.Counter
	puts     prometheus.Counter
	deletes  prometheus.Counter
	txns     prometheus.Counter
	putBytes prometheus.Gauge
}

func newOpMetrics(add promauto.Factory) opMetrics {
	counter := func(name, help string) prometheus.Counter {
		return add.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	return opMetrics{
		ranges: counter("etcd_mvcc_range_total",
			"The ranges that this member has read, also for compares and previous values."),
		puts: counter("etcd_mvcc_put_total", "The puts that this member has applied."),
		deletes: counter("etcd_mvcc_delete_total",
			"The deletes that this member has applied, and the keys of leases that have ended."),
		txns: counter("etcd_mvcc_txn_total",
			"The times that this member has executed several ranges, puts or deletes together."),
		putBytes: add.NewGauge(prometheus.GaugeOpts{
			Name: "etcd_debugging_mvcc_total_put_size_in_bytes",
			Help: "The size of the keys and values of the puts that this member has applied."}),
	}
}

// CountOps adds operations on keys to the metrics.
func (h *Host) CountOps(c machine.OpCounts) {
	m := &h.cfg.Metrics.ops
	if c.Ranges > 0 {
		m.ranges.Add(float64(c.Ranges))
	}
	if c.Puts > 0 {
		m.puts.Add(float64(c.Puts))
		m.putBytes.Add(float64(c.PutBytes))
	}
	if c.Deletes > 0 {
		m.deletes.Add(float64(c.Deletes))
	}
	if c.Txns > 0 {
		m.txns.Add(float64(c.Txns))
	}
}
