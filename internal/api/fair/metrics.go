package fair

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/base/turns"
)

// Queue is the state of a queue, with its name for people.
type Queue struct {
	Name string
	turns.Stats
}

// Collector exports the queues that it returns.
type Collector func() []Queue

var (
	waiting = prometheus.NewDesc("cairn_turn_waiting_calls",
		"Reads or writes that wait for their turn.", []string{"queue"}, nil)
	waited = prometheus.NewDesc("cairn_turn_waits_total",
		"Reads or writes that had to wait for their turn.", []string{"queue"}, nil)
	refused = prometheus.NewDesc("cairn_turn_refusals_total",
		"Reads or writes that were refused because too many calls of their client waited.",
		[]string{"queue"}, nil)
	ofClient = prometheus.NewDesc("cairn_turn_client_waiting_calls",
		"Waiting calls of the five clients with the most calls, by the address of each.",
		[]string{"queue", "client"}, nil)
)

// Describe implements prometheus.Collector.
func (Collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{waiting, waited, refused, ofClient} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c Collector) Collect(to chan<- prometheus.Metric) {
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	for _, q := range c() {
		to <- prometheus.MustNewConstMetric(waiting, gauge, float64(q.Waiting), q.Name)
		to <- prometheus.MustNewConstMetric(waited, counter, float64(q.Waited), q.Name)
		to <- prometheus.MustNewConstMetric(refused, counter, float64(q.Refused), q.Name)
		calls := map[string]int{}
		for _, w := range q.Longest { // metrics need no user, so they show no user's name
			calls[strings.ToValidUTF8(address.Host(w.Connection), "?")] += w.Calls
		}
		for client, n := range calls {
			to <- prometheus.MustNewConstMetric(ofClient, gauge, float64(n), q.Name, client)
		}
	}
}
