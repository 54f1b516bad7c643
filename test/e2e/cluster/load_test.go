//go:build e2e

package cluster

import (
	"testing"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/workload"
)

// startLoad starts a number of workers. Each has a client of its own, which knows all members.
func startLoad(t testing.TB, g *process.Group, workers int) (l *workload.Load, names []string) {
	l = workload.Start(t, workload.Config{Think: 1})
	for i := range workers {
		names = append(names, string(rune('A'+i)))
		l.Add(names[i], workload.Etcd(g.Connect()))
	}
	return l, names
}
