//go:build e2e && unix

package cluster

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestInspectAsksAllMembers: one member tells what the others know, and says who does not answer.
func TestInspectAsksAllMembers(t *testing.T) {
	t.Parallel()
	g := &process.Group{T: t}
	for _, name := range []string{"a", "b", "c"} {
		m := process.NewMember(t, name)
		if name != "c" {
			m.Flags = append(m.Flags, "--audit-log", filepath.Join(t.TempDir(), "audit.log"))
		}
		g.Members = append(g.Members, m)
	}
	g.Start()
	ctx := testtime.Context(t)
	var lease clientv3.LeaseID
	for _, m := range g.Members {
		c := g.Connect(m)
		l, err := c.Grant(ctx, 100)
		require.NoError(t, err)
		lease = l.ID
		_, err = c.Put(ctx, "k", m.Name, clientv3.WithLease(l.ID))
		require.NoError(t, err)
		<-c.Watch(ctx, "k", clientv3.WithCreatedNotify())
	}
	g.Agree()

	i := inspectpb.NewInspectClient(g.Connect(g.Followers()[0]).ActiveConnection())
	r, err := i.Cluster(ctx, &inspectpb.ClusterRequest{})
	require.NoError(t, err)
	require.Len(t, r.Members, 3)
	leaders := 0
	for n, m := range r.Members {
		require.Equal(t, g.Members[n].Name, m.Name)
		require.Empty(t, m.Error)
		require.EqualValues(t, 1, m.Watchers)
		require.NotZero(t, m.Clients)
		if m.Leader {
			leaders++
		}
	}
	require.Equal(t, 1, leaders)
	for _, f := range r.Findings {
		// Other tests use the same disk, so it may in fact be slow.
		require.False(t, f.Severe && f.Code != "slow-disk", f)
	}

	h, err := i.History(ctx, &inspectpb.HistoryRequest{Key: []byte("k"), Values: true})
	require.NoError(t, err)
	require.Len(t, h.Versions, 3)
	for _, v := range h.Versions {
		require.Equal(t, string(v.Value) != "c", v.Address != "", "%s: c has no audit log", v.Value)
	}
	w, err := i.Watchers(ctx, &inspectpb.WatchersRequest{Key: []byte("k")})
	require.NoError(t, err)
	require.EqualValues(t, 3, w.Count)
	require.Len(t, w.Watchers, 3)
	l, err := i.Leases(ctx, &inspectpb.LeasesRequest{Key: []byte("k")})
	require.NoError(t, err)
	require.Len(t, l.Leases, 1)
	require.EqualValues(t, lease, l.Leases[0].Id)
	require.Greater(t, l.Leases[0].Left, int64(60_000))
	require.NotEmpty(t, l.Leases[0].Owner)
	a, err := i.Audit(ctx, &inspectpb.AuditRequest{Class: "write", Key: []byte("k")})
	require.NoError(t, err)
	require.Len(t, a.Lines, 2)
	require.Equal(t, []string{"c"}, a.Without)

	testtime.Until(t, "round trips", func() bool {
		// members measure it now and then
		r, err := i.Cluster(ctx, &inspectpb.ClusterRequest{})
		require.NoError(t, err)
		return !slices.ContainsFunc(r.Members, func(m *inspectpb.Member) bool {
			return !m.Leader && m.LeaderRtt == 0
		})
	})

	dead := g.Followers()[1]
	dead.Kill()
	w, err = i.Watchers(ctx, &inspectpb.WatchersRequest{Key: []byte("k")})
	require.NoError(t, err)
	require.Equal(t, []string{dead.Name}, w.Missing)
	testtime.Until(t, "the finding", func() bool {
		r, err := i.Cluster(ctx, &inspectpb.ClusterRequest{})
		require.NoError(t, err)
		for _, f := range r.Findings {
			if f.Code == "no-answer" && f.Where == dead.Name && f.Severe {
				return true
			}
		}
		return false
	})
}
