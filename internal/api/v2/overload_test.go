package v2

import (
	"context"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/overload"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// fullLog refuses each write.
type fullLog struct{ Log }

func (fullLog) Propose(context.Context, machine.Request) (machine.Result, error) {
	return machine.Result{}, wire.OverloadWriteQueue
}

func TestARefusedWriteCountsForItsGate(t *testing.T) {
	s, registry := newV2Site(t), prometheus.NewRegistry()
	s.keys.log, s.keys.Overloads = fullLog{s.keys.log}, overload.NewCounter(registry)
	require.Contains(t, s.send("PUT", "/v2/keys/a?value=1", "", "").Body.String(),
		`"errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: too many requests"`)
	families, err := registry.Gather()
	require.NoError(t, err)
	var counted []string
	for _, m := range families[0].GetMetric() {
		if m.GetCounter().GetValue() > 0 {
			counted = append(counted, m.GetLabel()[0].GetValue())
		}
	}
	require.Equal(t, []string{"write_queue"}, counted)
}
