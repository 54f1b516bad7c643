package host

import (
	"cmp"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"go.etcd.io/raft/v3/raftpb"
)

// Metrics are the metrics of a host, under etcd's names.
type Metrics struct {
	reg prometheus.Registerer

	LeaderChanges   prometheus.Counter
	ProposalsFailed prometheus.Counter
	LeaseGranted    prometheus.Counter
	LeaseRevoked    prometheus.Counter
	LeaseRenewed    prometheus.Counter
	LeaseExpired    prometheus.Counter
	LeaseTTL        prometheus.Observer
	SlowApply       prometheus.Counter
	Apply           prometheus.Observer
	WALWrite        prometheus.Observer
	WALBytes        prometheus.Gauge
	Fsync           prometheus.Observer
	BackendCommit   prometheus.Observer
	Flush           prometheus.Observer
	CompactPause    prometheus.Observer
	CompactTotal    prometheus.Observer
	CompactLast     prometheus.Gauge
	CompactKeys     prometheus.Counter
	ops             opMetrics

	SlowReads         prometheus.Counter
	FailedReads       prometheus.Counter
	HeartbeatFailures prometheus.Counter
	Promoted          prometheus.Counter
	NotPromoted       *prometheus.CounterVec // by the reason
	Installing        prometheus.Gauge
}

// slowApply is the default of Config.SlowApply.
const slowApply = 100 * time.Millisecond

// NewMetrics registers the metrics that the host counts.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{reg: reg}
	add := promauto.With(reg)
	counter := func(name, help string) prometheus.Counter {
		return add.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	histogram := func(name, help string, start float64, n int) prometheus.Observer {
		return add.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help,
			Buckets: prometheus.ExponentialBuckets(start, 2, n)})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return add.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	m.LeaderChanges = counter("etcd_server_leader_changes_seen_total",
		"The number of leader changes seen.")
	m.ProposalsFailed = counter("etcd_server_proposals_failed_total",
		"The total number of failed proposals seen.")
	m.LeaseGranted = counter("etcd_debugging_lease_granted_total",
		"The total number of granted leases.")
	m.LeaseRevoked = counter("etcd_debugging_lease_revoked_total",
		"The total number of revoked leases.")
	m.LeaseRenewed = counter("etcd_debugging_lease_renewed_total",
		"The number of renewed leases seen by the leader.")
	m.LeaseExpired = counter("etcd_debugging_server_lease_expired_total",
		"The total number of expired leases.")
	m.SlowApply = counter("etcd_server_slow_apply_total", "The total number of slow apply batches.")
	// Entries are applied in batches: the time of one operation alone is not known.
	apply := add.NewHistogramVec(
		prometheus.HistogramOpts{Name: "etcd_server_apply_duration_seconds",
			Help:    "How long a batch of entries takes to apply.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 20)},
		[]string{"version", "op", "success"})
	m.Apply = apply.WithLabelValues("v3", "Batch", "true")
	m.WALWrite = histogram("etcd_disk_wal_write_duration_seconds",
		"How long a write to the log takes, without its sync.", 0.001, 14)
	m.WALBytes = gauge("etcd_disk_wal_write_bytes_total",
		"The bytes written to the log since the start.")
	m.Fsync = histogram("etcd_disk_wal_fsync_duration_seconds",
		"How long a sync of the log takes, with the write before it.",
		0.001, 14)
	m.BackendCommit = histogram("etcd_disk_backend_commit_duration_seconds",
		"How long it takes to apply a batch of entries and to commit it to the database.",
		0.001, 14)
	m.Flush = histogram("cairn_database_flush_duration_seconds",
		"How long it takes to make the database durable. No client waits for this.", 0.001, 14)
	m.CompactPause = histogram("etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
		"How long one step of a compaction takes.", 1, 13)
	m.CompactTotal = histogram("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
		"How long a compaction takes.", 100, 14)
	m.CompactLast = gauge("etcd_debugging_mvcc_db_compaction_last",
		"The unix time of the last compaction.")
	m.CompactKeys = counter("etcd_debugging_mvcc_db_compaction_keys_total",
		"The number of records removed by compactions.")
	m.LeaseTTL = histogram("etcd_debugging_lease_ttl_total", "The granted TTLs in seconds.", 1, 24)
	m.SlowReads = counter("etcd_server_slow_read_indexes_total",
		"The number of linearizable reads that waited for long for the leader to confirm itself.")
	m.FailedReads = counter("etcd_server_read_indexes_failed_total",
		"The number of linearizable reads that waited in vain.")
	m.HeartbeatFailures = counter("etcd_server_heartbeat_send_failures_total",
		"The heartbeats that this leader has sent more than two intervals after the last one.")
	m.Promoted = counter("etcd_server_learner_promote_successes",
		"The number of learners promoted while this member led.")
	m.NotPromoted = add.NewCounterVec(prometheus.CounterOpts{
		Name: "etcd_server_learner_promote_failures",
		Help: "The number of learners that were not promoted while this member led."}, []string{"Reason"})
	m.Installing = gauge("etcd_server_snapshot_apply_in_progress_total",
		"1 while a snapshot from another member is installed.")
	gauge("etcd_disk_defrag_inflight", "Always 0: defragmenting stops nothing.")
	m.ops = newOpMetrics(add)
	registerEmpty(reg)
	return m
}

// observeApply tells how long it took to apply entries.
func (h *Host) observeApply(entries []*raftpb.Entry, took time.Duration) {
	h.cfg.Metrics.Apply.Observe(took.Seconds())
	h.cfg.Metrics.BackendCommit.Observe(took.Seconds())
	limit := cmp.Or(h.cfg.SlowApply, slowApply) * time.Duration(max(1, len(entries)/100))
	if took <= limit {
		return
	}
	h.cfg.Metrics.SlowApply.Inc()
	h.cfg.Logger.Warn("apply request took too long", "took", took.String(),
		"expected-duration", limit.String(), "first-index", entries[0].GetIndex(),
		"entries", len(entries))
}
