package v3

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/cairn-kv/cairn/internal/api/overload"
	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// Metrics has the counters of calls under the names that dashboards for etcd use.
// All combinations of labels exist from the start.
type Metrics struct {
	// CountReads gets the operations that do not go through the log. Set it before New.
	CountReads func(machine.OpCounts)
	// Overloads counts the calls that a gate has refused. The v2 API shares it.
	Overloads *overload.Counter

	started    *prometheus.CounterVec
	handledVec *prometheus.CounterVec
	received   *prometheus.CounterVec
	sent       *prometheus.CounterVec
	clients    *prometheus.CounterVec
	watchSent  prometheus.Counter
	bytesIn    prometheus.Counter
	bytesOut   prometheus.Counter
	durations  *prometheus.HistogramVec
	hash       prometheus.Observer
	hashRev    prometheus.Observer
	snapshot   prometheus.Observer
	defrag     prometheus.Observer
	handling   *prometheus.HistogramVec // nil without --metrics=extensive

	// requests rejected by limits; not changed after NewMetrics
	refused map[refusal]prometheus.Counter

	readRanges outcomes
	readTxns   outcomes
	writeTxns  outcomes

	methods map[string]*methodMetrics // not changed after describe
	unknown *methodMetrics

	lastBackup atomic.Value // time.Time

	mu       sync.RWMutex
	versions map[clientKey]prometheus.Counter
}

// refusal is a kind of rule, and which of its limits was exceeded.
type refusal struct {
	kind limits.Kind
	what string
}

type clientKey struct {
	unary   bool
	version string
}

type methodMetrics struct {
	row      methods.Method
	unary    bool
	started  prometheus.Counter
	received prometheus.Counter
	sent     prometheus.Counter
	codes    [codes.Unauthenticated + 1]prometheus.Counter
	took     outcomes            // nil for methods that are not timed
	handling prometheus.Observer // nil without --metrics=extensive
}

// outcomes has the durations of failed calls, and those of successful calls.
type outcomes struct {
	failed  prometheus.Observer
	ok      prometheus.Observer
	charted *latency.Histogram // gets both; may be nil
	// proposes is set for calls that etcd sends through the log. There, a refusal is a success.
	proposes bool
}

func outcomesOf(v *prometheus.HistogramVec, labels ...string) outcomes {
	return outcomes{
		failed: v.WithLabelValues(append(labels, "false")...),
		ok:     v.WithLabelValues(append(labels, "true")...),
	}
}

func (o *outcomes) observe(took time.Duration, code codes.Code) {
	o.charted.Add(took)
	if code == codes.Canceled {
		return // the client has left, so the call has neither failed nor succeeded
	}
	if code == codes.OK || (o.proposes && isRefusal(code)) {
		o.ok.Observe(took.Seconds())
	} else {
		o.failed.Observe(took.Seconds())
	}
}

// isRefusal reports whether a code is the response of a working cluster to a wrong request.
func isRefusal(code codes.Code) bool {
	switch code {
	case codes.InvalidArgument, codes.NotFound, codes.OutOfRange, codes.FailedPrecondition,
		codes.PermissionDenied, codes.Unauthenticated:
		return true
	}
	return false
}

// timed has the methods whose durations are measured, with their names in the metrics.
// Transactions have two names, and are measured by their handler.
var timed = map[string]string{
	"/etcdserverpb.KV/Range": "Range", "/etcdserverpb.KV/Put": "Put", "/etcdserverpb.KV/DeleteRange": "DeleteRange",
	"/etcdserverpb.KV/Compact": "Compaction", "/etcdserverpb.Lease/LeaseGrant": "LeaseGrant",
	"/etcdserverpb.Lease/LeaseRevoke": "LeaseRevoke", "/etcdserverpb.Maintenance/Alarm": "Alarm",
	"/etcdserverpb.KV/RangeStream": "Range", // etcd has no such type, and its dashboards know this one
}

func (m *methodMetrics) handled(c codes.Code) prometheus.Counter {
	if int(c) >= len(m.codes) {
		c = codes.Unknown
	}
	return m.codes[c]
}

// maxVersions bounds the client versions with counters of their own.
const maxVersions = 64

// NewMetrics registers the counters. extensive adds a histogram of every method.
func NewMetrics(reg prometheus.Registerer, extensive bool) *Metrics {
	labels := []string{"grpc_type", "grpc_service", "grpc_method"}
	add := promauto.With(reg)
	vec := func(name, help string, labels ...string) *prometheus.CounterVec {
		return add.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	m := &Metrics{
		CountReads: func(machine.OpCounts) {},
		Overloads:  overload.NewCounter(reg),
		started:    vec("grpc_server_started_total", "Total number of RPCs started on the server.", labels...),
		handledVec: vec("grpc_server_handled_total", "Total number of RPCs completed on the server, regardless of success or failure.", append(labels, "grpc_code")...),
		received:   vec("grpc_server_msg_received_total", "Total number of RPC messages received on the server.", labels...),
		sent:       vec("grpc_server_msg_sent_total", "Total number of RPC messages sent by the server.", labels...),
		clients:    vec("etcd_server_client_requests_total", "The total number of client requests per client version.", "type", "client_api_version"),
		versions:   map[clientKey]prometheus.Counter{},
	}
	counter := func(name, help string) prometheus.Counter {
		return add.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	histogram := func(name, help string, start float64, n int) prometheus.Observer {
		return add.NewHistogram(
			prometheus.HistogramOpts{
				Name:    name,
				Help:    help,
				Buckets: prometheus.ExponentialBuckets(start, 2, n),
			},
		)
	}
	m.watchSent = counter("cairn_watch_responses_total", "Watch responses handed to gRPC.")
	m.bytesIn = counter("etcd_network_client_grpc_received_bytes_total", "The total number of bytes received from grpc clients.")
	m.bytesOut = counter("etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.")
	m.durations = add.NewHistogramVec(
		prometheus.HistogramOpts{Name: "etcd_server_request_duration_seconds",
			Help: "How long requests take.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 14)},
		[]string{"type", "success"},
	)
	ranges := add.NewHistogramVec(
		prometheus.HistogramOpts{Name: "etcd_server_range_duration_seconds",
			Help: "How long ranges take to read, without the wait for their turn.", Buckets: prometheus.ExponentialBuckets(0.0001, 2, 20)},
		[]string{"success"},
	)
	m.readRanges = outcomesOf(ranges)
	m.readTxns, m.writeTxns = outcomesOf(m.durations, "ReadonlyTxn"), outcomesOf(m.durations, "Txn")
	m.writeTxns.proposes = true
	refused := vec("cairn_limit_refused_total", "Requests that this member has refused because of a limit.", "kind", "limit")
	m.refused = map[refusal]prometheus.Counter{}
	for _, kind := range []limits.Kind{limits.User, limits.Prefix} {
		for _, what := range []string{limits.Writes, limits.Reads, limits.Keys, limits.Bytes} {
			if kind == limits.Prefix || what == limits.Writes || what == limits.Reads {
				m.refused[refusal{kind, what}] = refused.WithLabelValues(string(kind), what)
			}
		}
	}
	if extensive {
		m.handling = add.NewHistogramVec(
			prometheus.HistogramOpts{Name: "grpc_server_handling_seconds",
				Help: "How long calls are handled by the server.", Buckets: prometheus.DefBuckets},
			labels,
		)
	}
	m.hash = histogram("etcd_mvcc_hash_duration_seconds", "How long a hash of the whole database takes.", 0.01, 15)
	m.hashRev = histogram("etcd_mvcc_hash_rev_duration_seconds", "How long a hash of the records at a revision takes.", 0.01, 15)
	m.snapshot = histogram("etcd_disk_backend_snapshot_duration_seconds", "How long sending a database snapshot takes.", 0.01, 17)
	m.defrag = histogram("etcd_disk_backend_defrag_duration_seconds", "How long answering a defragment request takes.", 0.1, 13)
	return m
}

// chart also counts the reads and writes of keys for the console.
func (m *Metrics) chart(to latency.Set) {
	m.readTxns.charted, m.writeTxns.charted = to.Reads, to.Writes
	m.method(pb.KV_Range_FullMethodName).took.charted = to.Reads
	m.method(pb.KV_RangeStream_FullMethodName).took.charted = to.Reads
	m.method(pb.KV_Put_FullMethodName).took.charted = to.Writes
	m.method(pb.KV_DeleteRange_FullMethodName).took.charted = to.Writes
}

// RefusedBy counts an error if a limit was exceeded.
func (m *Metrics) RefusedBy(err error) {
	if err == nil {
		return
	}
	var e *limits.Exceeded
	if errors.As(err, &e) {
		m.refused[refusal{e.Rule.Kind, e.What}].Inc()
	}
}

func (m *Metrics) describe(s *Server, charted latency.Set) {
	m.methods = map[string]*methodMetrics{}
	for service, info := range s.GetServiceInfo() {
		for _, mi := range info.Methods {
			m.methods["/"+service+"/"+mi.Name] = m.make(kindOf(mi), service, mi.Name)
		}
	}
	m.unknown = m.make("unary", "unknown", "unknown")
	m.chart(charted)
}

func kindOf(mi grpc.MethodInfo) string {
	switch {
	case mi.IsClientStream && mi.IsServerStream:
		return "bidi_stream"
	case mi.IsServerStream:
		return "server_stream"
	case mi.IsClientStream:
		return "client_stream"
	}
	return "unary"
}

func (m *Metrics) make(kind, service, method string) *methodMetrics {
	mm := &methodMetrics{row: methods.Of("/" + service + "/" + method), unary: kind == "unary",
		started:  m.started.WithLabelValues(kind, service, method),
		received: m.received.WithLabelValues(kind, service, method),
		sent:     m.sent.WithLabelValues(kind, service, method)}
	for c := range mm.codes {
		name := codes.Code(c).String()
		mm.codes[c] = m.handledVec.WithLabelValues(kind, service, method, name)
	}
	name := timed["/"+service+"/"+method]
	if service == pb.Auth_ServiceDesc.ServiceName {
		name = "Auth" + strings.TrimPrefix(method, "Auth")
	}
	if name != "" {
		mm.took = outcomesOf(m.durations, name)
		mm.took.proposes = name != "Range"
	}
	if m.handling != nil {
		mm.handling = m.handling.WithLabelValues(kind, service, method)
	}
	return mm
}

func (m *Metrics) method(full string) *methodMetrics {
	if mm := m.methods[full]; mm != nil {
		return mm
	}
	return m.unknown
}

func (m *Metrics) client(unary bool, version string) prometheus.Counter {
	k := clientKey{unary, version}
	m.mu.RLock()
	c := m.versions[k]
	m.mu.RUnlock()
	if c != nil {
		return c
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.versions) >= maxVersions {
		k.version = "other"
	}
	kind := "stream"
	if unary {
		kind = "unary"
	}
	c = m.clients.WithLabelValues(kind, strings.ToValidUTF8(k.version, ""))
	m.versions[k] = c
	return c
}
