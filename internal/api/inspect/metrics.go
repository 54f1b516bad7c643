package inspect

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

// MostMetricsPrefixes bounds the number of prefixes that have metrics.
const MostMetricsPrefixes = 500

var (
	prefixBytes = prefixDesc("bytes", "Size of the names and values of the keys below a prefix.")
	prefixKeys  = prefixDesc("keys", "Number of keys below a prefix.")
	prefixReads = prefixDesc("reads",
		"Reads per second below a prefix at this member, from samples of the last minute.")
	prefixWrites = prefixDesc("writes",
		"Writes per second below a prefix at this member, from samples of the last minute.")
)

func prefixDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("cairn_prefix_"+name, help, []string{"prefix"}, nil)
}

// prefixMetrics measures when it is asked. Anyone may ask for metrics, so the callers of one
// second share the work.
type prefixMetrics struct {
	server   *Server
	prefixes int

	mu     sync.Mutex
	made   time.Time
	latest []prometheus.Metric
}

// Metrics returns the metrics of the n largest prefixes. They ask no other member.
func (s *Server) Metrics(n int) prometheus.Collector {
	return &prefixMetrics{server: s, prefixes: n}
}

// Describe implements prometheus.Collector.
func (p *prefixMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{prefixBytes, prefixKeys, prefixReads, prefixWrites} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (p *prefixMetrics) Collect(out chan<- prometheus.Metric) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.made) >= keepRates {
		p.latest, p.made = p.measure(), time.Now()
	}
	for _, m := range p.latest {
		out <- m
	}
}

func (p *prefixMetrics) measure() (out []prometheus.Metric) {
	all := wire.Range{}
	t := &tree{newKeyspace(p.server.member.View(), []wire.Range{all}, all), string(separator)}
	// Samples say nothing about longer names, and a label should be short.
	rows := slices.DeleteFunc(t.largestRows(), func(c child) bool {
		return len(c.name) > access.MaxSampleKey
	})
	slices.SortFunc(rows, orderOf(inspectpb.Order_SIZE))
	rows = first(rows, p.prefixes)
	slices.SortFunc(rows, orderOf(inspectpb.Order_NAME))
	q := &ratesOf{Separator: []byte(t.separator), Readable: []span{spanOf(all)}}
	for _, c := range rows {
		q.Rows = append(q.Rows, []byte(c.name))
	}
	used := p.server.rates(q)
	for i, c := range rows {
		add := func(d *prometheus.Desc, v float64) {
			m := prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, label(c.name))
			out = append(out, m)
		}
		add(prefixBytes, float64(c.bytes))
		add(prefixKeys, float64(c.keys))
		if used.Seconds > 0 {
			add(prefixReads, used.Rows[i].Reads.Sum/used.Seconds)
			add(prefixWrites, used.Rows[i].Writes.Sum/used.Seconds)
		}
	}
	return out
}

// label returns a name as valid UTF-8. Different names must get different labels: Prometheus
// refuses all metrics if two are equal.
func label(name string) string {
	return strings.TrimSuffix(strconv.Quote(name)[1:], `"`)
}
