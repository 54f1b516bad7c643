//go:build e2e

package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/bench/apiserver"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Each row completes its work on a small store, and has the figures that its targets need.
func TestEveryRow(t *testing.T) {
	require.NoError(t, apiserver.CheckInstalled())
	*loadLength, *floodLength, *cycle, *cycles = time.Second, time.Second, 4*time.Second, 1
	*storeKeys, *coldKeys, *upkeepLimit = 400, 400, testtime.Patience
	for _, s := range scenes() {
		c := &cluster{clusterConfig: s.clusterConfig, lab: lab, program: cairn}
		for _, w := range s.rows {
			t.Run(w.name, func(t *testing.T) {
				require.NoError(t, w.setUp(t.Context(), c))
				result, err := w.runOn(t.Context(), c)
				require.NoError(t, err)
				require.Empty(t, result.Problem)
				for _, target := range append(w.targets, w.ofEtcd...) {
					require.Contains(t, result.Sample, target.Metric)
				}
			})
		}
		require.NoError(t, c.close())
	}
}
