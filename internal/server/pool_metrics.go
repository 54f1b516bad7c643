package server

import (
	"github.com/prometheus/client_golang/prometheus"

	v3 "github.com/cairn-kv/cairn/internal/api/v3"
	"github.com/cairn-kv/cairn/internal/base/memory"
)

// newPools makes the memory pools of a member, and exports their state.
func newPools(limit int64, maxRequest int, to prometheus.Registerer) *memory.Pools {
	pools := memory.Limit(limit).NewPools(int64(maxRequest + v3.OverheadBytes))
	exportPools(to, pools.All()...)
	return pools
}

func exportPools(to prometheus.Registerer, pools ...*memory.Pool) {
	for _, p := range pools {
		labels := prometheus.Labels{"pool": p.Name}
		gauge := func(name, help string, value func() int64) {
			to.MustRegister(prometheus.NewGaugeFunc(
				prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels},
				func() float64 { return float64(value()) }))
		}
		gauge("cairn_memory_pool_bytes", "Memory that calls hold in a pool.",
			func() int64 { return p.Stats().Bytes })
		gauge("cairn_memory_pool_limit_bytes", "Size of a memory pool.",
			func() int64 { return p.Size + p.Spare })
		gauge("cairn_memory_pool_waiters", "Calls or connections that wait for a memory pool.",
			func() int64 { return int64(p.Stats().Waiters) })
		to.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "cairn_memory_pool_aborts_total", ConstLabels: labels,
			Help: "Calls that were refused or ended for lack of memory in a pool.",
		}, func() float64 { return float64(p.Stats().Aborts) }))
	}
}
