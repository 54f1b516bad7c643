package server

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/base/turns"
	"github.com/cairn-kv/cairn/internal/survey"
)

// Metrics need no user, and each user can read the field Client of the report.
func TestAWaitingUserIsShownAsAnAddress(t *testing.T) {
	queues := []fair.Queue{{Name: "reads", Stats: turns.Stats{Longest: []turns.Waiter{
		{Client: "payroll", Connection: "10.0.0.9:2", Calls: 3},
		{Client: "10.0.0.9", Connection: "10.0.0.9:3", Calls: 2},
	}}}}
	require.Equal(t, []survey.Waiting{
		{Queue: "reads", Client: "10.0.0.9", User: "payroll", Connection: "10.0.0.9:2", Calls: 3},
		{Queue: "reads", Client: "10.0.0.9", Connection: "10.0.0.9:3", Calls: 2},
	}, waitingReport(queues))

	registry := prometheus.NewRegistry()
	registry.MustRegister(fair.Collector(func() []fair.Queue { return queues }))
	families, err := registry.Gather()
	require.NoError(t, err)
	require.Equal(t, "cairn_turn_client_waiting_calls", families[0].GetName())
	series := families[0].GetMetric()
	require.Len(t, series, 1)
	require.Equal(t, "10.0.0.9", series[0].GetLabel()[0].GetValue())
	require.InDelta(t, 5, series[0].GetGauge().GetValue(), 0)
}
