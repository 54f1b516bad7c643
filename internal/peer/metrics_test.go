package peer

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/test/testtime"
)

func countSeries(t *testing.T, reg prometheus.Gatherer) (n int) {
	families, err := reg.Gather()
	require.NoError(t, err)
	for _, f := range families {
		n += len(f.GetMetric())
	}
	return n
}

func TestPeersThatAreGoneLeaveNoSeries(t *testing.T) {
	reg := prometheus.NewRegistry()
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	a.t.Stop()
	a.start(func(c *Config) { c.Metrics = NewMetrics(reg) })
	connect(t, a, b)
	p := a.t.peer(2)
	a.t.SendSnapshot(snapshotTo(2), emptyImage, 0)
	testtime.Until(t, "the result of the snapshot", a.locked(func() bool {
		return len(a.sent) == 1
	}))
	require.Positive(t, countSeries(t, reg))

	// b dials again. It would return as a remote if it were only unknown, and not removed.
	a.mu.Lock()
	a.removed[2] = true
	a.mu.Unlock()
	a.t.SetPeers([]cluster.Member{a.self()})
	require.Zero(t, countSeries(t, reg))

	// The goroutines of a peer can outlive its removal.
	require.Error(t, p.sendSnapshot(p.ctx, snapshotTo(2), emptyImage, 0))
	p.activated()
	require.Zero(t, countSeries(t, reg))

	addRemotes := func(first cluster.ID) {
		for id := first; id < first+maxRemotes; id++ {
			a.t.addRemote(id, []string{b.url})
		}
	}
	addRemotes(100)
	full := countSeries(t, reg)
	addRemotes(200)
	require.Equal(t, full, countSeries(t, reg), "an evicted remote has no series")
}
