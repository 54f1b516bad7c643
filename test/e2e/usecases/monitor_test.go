//go:build e2e

package usecases

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
)

// TestMonitorLeases: a monitor watches the key of a node that renews its lease from time to time.
// With -long, a lease lasts 45 s and is renewed every 30 s.
func TestMonitorLeases(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	ttl, every := 10, 4*time.Second
	if *long {
		ttl, every = 45, 30*time.Second
	}
	c := g.Connect()
	id := grant(t, c, int64(ttl))
	monitor := follow(t, g.Connect(), "monitor/", get(t, c, "none").Header.Revision+1,
		clientv3.WithPrevKV())
	put(t, c, "monitor/nodes/1", "ok", clientv3.WithLease(id))
	monitor.next()
	rev := put(t, c, "monitor/nodes/1", "busy", clientv3.WithLease(id))
	monitor.next()
	var last time.Time
	for range 3 {
		time.Sleep(every)
		last = time.Now()
		require.Equal(t, fmt.Sprintf("lease %016x keepalived with TTL(%d)", id, ttl),
			run(t, g, "lease", "keep-alive", "--once", fmt.Sprintf("%x", id)))
	}
	require.Empty(t, monitor.ch)
	require.Equal(t, rev, get(t, c, "monitor/nodes/1").Header.Revision, "renewals do not change the revision")
	e := monitor.next()
	require.Equal(t, []string{"DELETE monitor/nodes/1", "busy"},
		[]string{e.String(), string(e.PrevKv.Value)})
	require.GreaterOrEqual(t, e.at.Sub(last), time.Duration(ttl)*time.Second)
}
