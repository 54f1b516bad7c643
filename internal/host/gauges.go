package host

import (
	"fmt"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/cairn-kv/cairn/internal/wire"
)

// registerGauges registers the metrics that are read from a running host when they are scraped.
func (h *Host) registerGauges(reg prometheus.Registerer) {
	flag(reg, "etcd_server_has_leader", "Whether a leader is known.", nil,
		func() bool { return h.Leader() != 0 })
	flag(reg, "etcd_server_is_leader", "Whether this member leads.", nil, h.IsLeader)
	flag(reg, "etcd_server_is_learner", "Whether this member is a learner.", nil, func() bool {
		me, _ := h.View().Cluster.Member(h.cfg.MemberID)
		return me.IsLearner
	})
	number(reg, "etcd_server_proposals_pending", "The current number of pending proposals.",
		h.shared.Waiting)
	number(reg, "etcd_server_proposals_committed_total", "The last committed log index.",
		h.Committed)
	number(reg, "etcd_server_proposals_applied_total", "The last applied log index.",
		func() uint64 { return h.View().Applied })
	number(reg, "etcd_server_quota_backend_bytes", "The database's quota in bytes.",
		func() int64 { return h.cfg.QuotaBytes })
	number(reg, "etcd_mvcc_db_total_size_in_bytes", "The database's size on disk in bytes.",
		func() int64 { return h.Size().Total })
	number(reg, "etcd_mvcc_db_total_size_in_use_in_bytes",
		"The part of the database's size that is in use.",
		func() int64 { return h.Size().InUse })
	number(reg, "etcd_debugging_mvcc_keys_total", "The number of keys.",
		func() int { return h.KV().Keys() })
	number(reg, "cairn_keyspace_budget_bytes", "The memory for the index and the values together.",
		func() int64 { return h.KV().Memory().Budget })
	number(reg, "cairn_keyspace_index_bytes", "The memory of the index, which cannot be evicted.",
		func() int64 { return h.KV().Memory().Index })
	number(reg, "cairn_keyspace_index_limit_bytes",
		"The size of the index at which the member raises the alarm NOSPACE, or 0 for no limit.",
		func() int64 { return h.Index().Limit })
	number(reg, "cairn_keyspace_values_bytes", "The memory of the values that are not evicted.",
		func() int64 { return h.KV().Memory().Values })
	number(reg, "etcd_debugging_mvcc_current_revision", "The store's current revision.",
		func() int64 { return h.KV().Rev() })
	number(reg, "etcd_debugging_mvcc_compact_revision", "The store's compaction revision.",
		func() int64 { return h.KV().CompactRev() })
	number(reg, "etcd_debugging_mvcc_watch_stream_total", "The number of watch streams.",
		func() int { return h.hub.Stats().Streams })
	number(reg, "etcd_debugging_mvcc_watcher_total", "The number of watchers.",
		func() int { return h.hub.Stats().Watchers })
	number(reg, "etcd_debugging_mvcc_slow_watcher_total",
		"The number of watchers that read from history.",
		func() int { return h.hub.Stats().Slow })
	number(reg, "etcd_debugging_mvcc_pending_events_total",
		"The number of changes that wait to be sent.",
		func() int { return h.hub.Stats().Pending })
	promauto.With(reg).NewCounterFunc(prometheus.CounterOpts{
		Name: "etcd_debugging_mvcc_events_total",
		Help: "The number of events that this member has sent to watchers.",
	}, func() float64 { return float64(h.hub.SentEvents()) })
	number(reg, "etcd_debugging_auth_revision", "The revision of the users and roles.",
		func() uint64 { return h.View().Auth.Revision })
	flag(reg, "cairn_disk_full", "1 while this member refuses writes because a disk is full.", nil,
		h.DiskFull)
	h.registerHealth(reg)
	h.registerLists(reg)
	constant := func(name, label, value string) {
		promauto.With(reg).NewGauge(prometheus.GaugeOpts{Name: name,
			Help:        "Which one it is; the value is 1.",
			ConstLabels: prometheus.Labels{label: value}}).Set(1)
	}
	constant("etcd_server_version", "server_version", h.cfg.Version)
	constant("etcd_server_go_version", "server_go_version", runtime.Version())
	constant("etcd_server_id", "server_id", h.cfg.MemberID.String())
}

// registerLists registers the gauges whose series come and go.
func (h *Host) registerLists(reg prometheus.Registerer) {
	list := func(name, help string, labels []string, each func(emitter)) {
		reg.MustRegister(gaugeList{prometheus.NewDesc(name, help, labels, nil), each})
	}
	list("etcd_debugging_server_alarms", "1 for every alarm that is active.",
		[]string{"server_id", "alarm_type"}, func(emit emitter) {
			for _, a := range h.View().Alarms {
				emit(1, a.Member.String(), a.Type.String())
			}
		})
	list("etcd_network_known_peers", "1 for every member that is known, this one too.",
		[]string{"Local", "Remote"}, func(emit emitter) {
			for _, m := range h.View().Cluster.Members() {
				emit(1, h.cfg.MemberID.String(), m.ID.String())
			}
		})
	list("etcd_cluster_version", "Which version the members have agreed on; the value is 1.",
		[]string{"cluster_version"}, func(emit emitter) {
			if major, minor, _, ok := wire.ParseVersion(h.View().Cluster.Version()); ok {
				emit(1, fmt.Sprintf("%d.%d", major, minor))
			}
		})
	// A disk of unknown size has no series.
	disks := func(name, help string, bytes func(*disk) uint64) {
		list(name, help, []string{"disk"}, func(emit emitter) {
			dirs := map[string]string{"data": h.cfg.DataDir, "wal": h.log.wal.Dir()}
			for label, dir := range dirs {
				if d := h.disks.measure(dir); d != nil && d.Total > 0 {
					emit(float64(bytes(d)), label)
				}
			}
		})
	}
	disks("cairn_disk_available_bytes",
		"The free bytes of the file system of the data directory (data), or of the log (wal).",
		func(d *disk) uint64 { return d.Free })
	disks("cairn_disk_size_bytes",
		"The size of the file system of the data directory (data), or of the log (wal).",
		func(d *disk) uint64 { return d.Total })
}

// number registers a gauge that calls read at each scrape.
func number[N int | int64 | uint64](reg prometheus.Registerer, name, help string, read func() N) {
	promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help},
		func() float64 { return float64(read()) })
}

// flag registers a gauge that is 1 while set returns true.
func flag(reg prometheus.Registerer, name, help string, labels prometheus.Labels, set func() bool) {
	opts := prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}
	promauto.With(reg).NewGaugeFunc(opts, func() float64 {
		if set() {
			return 1
		}
		return 0
	})
}

// emitter takes one series of a gaugeList.
type emitter func(value float64, labels ...string)

// gaugeList is a prometheus.Collector that asks for its series at each scrape.
type gaugeList struct {
	desc *prometheus.Desc
	each func(emitter)
}

func (g gaugeList) Describe(ch chan<- *prometheus.Desc) { ch <- g.desc }

func (g gaugeList) Collect(ch chan<- prometheus.Metric) {
	g.each(func(value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, value, labels...)
	})
}
