// Package overload counts the calls that fail with "too many requests", by the gate that has
// refused them. The APIs count where they answer, because the replica may not know metrics.
package overload

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Counter is shared by the v3 and the v2 API of a member.
type Counter struct{ byGate *prometheus.CounterVec }

// NewCounter returns a counter with a zero for each gate. reg may be nil.
func NewCounter(reg prometheus.Registerer) *Counter {
	byGate := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "cairn_too_many_requests_total",
		Help: `Calls that failed with "too many requests", by the gate that refused them.`,
	}, []string{"gate"})
	for _, gate := range wire.Overloads {
		byGate.WithLabelValues(string(gate))
	}
	return &Counter{byGate}
}

// Count takes the error that a client gets, and ignores it unless it is a wire.Overload.
func (c *Counter) Count(err error) {
	if gate, ok := errors.AsType[wire.Overload](err); ok {
		c.byGate.WithLabelValues(string(gate)).Inc()
	}
}
