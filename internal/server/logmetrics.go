package server

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/base/logging"
)

// droppedLines is the metric of a log whose reader hangs or has gone.
func droppedLines() prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "cairn_log_lines_dropped_total",
		Help: "The number of log lines that were dropped, because their output hung or failed.",
	}, func() float64 { return float64(logging.Dropped()) })
}
