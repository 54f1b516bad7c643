package measure

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
)

// measurement does some work once and measures it.
type measurement func(ctx context.Context, s *subject) (report.Sample, error)

// row is one line of the table.
type row struct {
	work    string
	targets []report.Target
	measure measurement
	onStore storeMeasurement // in the place of measure, in the scene of the rivals
	slow    bool             // see Plan.Spared; only with onStore
	once    bool             // only in the first round, because the work cannot be repeated
	parts   int              // of a measurement that is the mean of many; each has Plan.Limit
}

// scene is a pair of servers, and the rows that are measured on them.
type scene struct {
	prepare func(ctx context.Context, s *subject) error
	rows    []row
	copies  bool   // each round uses a copy of the prepared data, because the rows change it
	then    *scene // next scene with the same servers
	members int    // size of the clusters, which each round starts again; 0 for single servers
	v2      bool   // the servers have the v2 API
	secure  bool   // the servers also have a URL with TLS

	args        []string // more flags for the members of a cluster
	clientCerts bool     // clients of a secure cluster need a certificate

	slow       bool          // see Plan.Spared; scenes with copies are always slow
	rivals     bool          // the rows compare cairn with ZooKeeper and Consul
	standalone bool          // the rows start their own servers, and measure only cairn
	roundTrip  time.Duration // between members, in the place of that of the plan
}

// selected returns the scene with the rows for which want returns true, or nil if there are none.
func (sc *scene) selected(want func(work string) bool) *scene {
	if sc == nil {
		return nil
	}
	c := *sc
	c.rows = nil
	for _, r := range sc.rows {
		if want(r.work) {
			c.rows = append(c.rows, r)
		}
	}
	c.then = sc.then.selected(want)
	if len(c.rows) == 0 && c.then == nil {
		return nil
	}
	return &c
}
