//go:build e2e && unix

package cluster

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

// A killed leader is replaced, and no acknowledged write is lost.
func TestLeaderIsKilledUnderLoad(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	l, all := workload.Start(t, workload.Config{Think: 1}), strings.Split("ABCDEFGH", "")
	for _, name := range all {
		l.Add(name, workload.Etcd(g.Connect()))
	}
	rounds := 2
	if *long {
		rounds = 20
	}
	for range rounds {
		l.GoesOn(5, all...)
		lead := g.Leader()
		lead.Kill()
		l.GoesOn(5, all...)
		lead.Start()
		_, err := lead.Connect().Get(testtime.Context(t), "any") // it follows the new leader
		require.NoError(t, err)
	}
	l.Finish(workload.Etcd(g.Connect()))
	g.Agree()
}
