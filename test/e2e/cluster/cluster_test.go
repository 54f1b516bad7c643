//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/workload"
)

func TestEveryMemberWritesAndReads(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	for i, m := range g.Members {
		c := g.Connect(m)
		_, err := c.Put(within(t, patience), "k", m.Name)
		require.NoError(t, err)
		for _, other := range g.Members {
			r, err := g.Connect(other).Get(within(t, patience), "k")
			require.NoError(t, err)
			require.Equal(t, m.Name, string(r.Kvs[0].Value))
			require.EqualValues(t, i+2, r.Header.Revision)
		}
	}
	// A lease that one member has granted can be renewed, read and revoked through the others.
	granted := time.Now()
	l, err := g.Connect(g.Members[0]).Grant(within(t, patience), 60)
	require.NoError(t, err)
	_, err = g.Connect(g.Members[1]).Put(within(t, patience), "leased", "",
		clientv3.WithLease(l.ID))
	require.NoError(t, err)
	for _, m := range g.Members {
		c := g.Connect(m)
		k, err := c.KeepAliveOnce(within(t, patience), l.ID)
		require.NoError(t, err)
		require.EqualValues(t, 60, k.TTL)
		ttl, err := c.TimeToLive(within(t, patience), l.ID, clientv3.WithAttachedKeys())
		require.NoError(t, err)
		process.RequireTTL(t, 60, granted, ttl.TTL)
		require.Equal(t, [][]byte{[]byte("leased")}, ttl.Keys)
	}
	_, err = g.Connect(g.Members[2]).Revoke(within(t, patience), l.ID)
	require.NoError(t, err)
	g.Agree()
}

// A killed leader is replaced at once, because the others notice its closed connections.
func TestLeaderIsKilledUnderLoad(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	g.UseLongTimeouts()
	l, all := startLoad(t, g, 8)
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
		_, err := lead.Connect().Get(within(t, patience), "any") // it follows the new leader
		require.NoError(t, err)
	}
	l.Finish(workload.Etcd(g.Connect()))
	g.Agree()
}

// A rolling restart fails no call.
func TestRollingRestartFailsNoCall(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	l, all := startLoad(t, g, 8)
	rounds := 1
	if *long {
		rounds = 10
	}
	for range rounds {
		for _, m := range g.Members {
			l.GoesOn(5, all...)
			m.Stop()
			l.GoesOn(5, all...)
			m.Start()
			require.Eventually(t, func() bool {
				s := g.Status(m)
				return s != nil && s.Leader != 0
			}, patience, 20*time.Millisecond)
		}
	}
	l.Finish(workload.Etcd(g.Connect()))
	require.Empty(t, l.Failed())
	g.Agree()
}

func TestFollowerFarBehindCatchesUpBySnapshot(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3, "--snapshot-catchup-entries", "100")
	behind := g.Followers()[0]
	c := g.Connect(g.Others(behind)...)
	put := func(from, to int) {
		t.Helper()
		var writers errgroup.Group
		writers.SetLimit(16) // a member syncs the writes of several clients together
		for i := from; i < to; i++ {
			writers.Go(func() error {
				_, err := c.Put(within(t, patience), fmt.Sprintf("k%04d", i%1500),
					strings.Repeat("v", 200))
				return err
			})
		}
		require.NoError(t, writers.Wait())
	}
	put(0, 100)
	lease, err := c.Grant(within(t, patience), 600)
	require.NoError(t, err)
	_, err = c.Put(within(t, patience), "leased", "x", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	for round := range 2 {
		if round == 0 {
			behind.Kill()
		} else {
			behind.Signal(syscall.SIGSTOP) // it keeps its watchers, and will lag
		}
		before, err := c.Get(within(t, patience), "k0000")
		require.NoError(t, err)
		put(100, 3000)
		if round == 0 {
			behind.Start()
		} else {
			behind.Signal(syscall.SIGCONT)
		}
		g.Agree()
		require.Eventually(t, func() bool {
			return strings.Contains(behind.Out.String(), "installed a snapshot")
		}, patience, 5*time.Millisecond)
		require.NotContains(t, behind.Out.String(), "panic")
		// The snapshot contains the history, so that a watcher can continue from its last revision.
		w := g.Connect(behind).Watch(within(t, patience), "k0", clientv3.WithPrefix(),
			clientv3.WithRev(before.Header.Revision+1))
		r := <-w
		require.NoError(t, r.Err())
		require.NotEmpty(t, r.Events)
		require.Equal(t, before.Header.Revision+1, r.Events[0].Kv.ModRevision)
		ttl, err := g.Connect(behind).TimeToLive(within(t, patience), lease.ID,
			clientv3.WithAttachedKeys())
		require.NoError(t, err)
		require.Len(t, ttl.Keys, 1)
	}
	// The member starts from the snapshot.
	behind.Stop()
	behind.Start()
	put(0, 50)
	g.Agree()
	behind.Kill()
	behind.Start()
	g.Agree()
}

// A watcher on a follower gets every change once and in order, even when a snapshot replaces the
// follower's data.
func TestWatcherOutlivesASnapshot(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3, "--snapshot-catchup-entries", "50")
	behind := g.Followers()[0]
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	w := g.Connect(behind).Watch(ctx, "k", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	require.True(t, (<-w).Created)
	c := g.Connect(g.Others(behind)...)
	const n = 2500
	for i := range n {
		if i == 500 {
			behind.Signal(syscall.SIGSTOP)
		}
		_, err := c.Put(within(t, patience), fmt.Sprintf("k%d", i%7), fmt.Sprint(i))
		require.NoError(t, err)
	}
	behind.Signal(syscall.SIGCONT)
	defer time.AfterFunc(patience, cancel).Stop()
	seen := 0
	for r := range w {
		require.NoError(t, r.Err())
		for _, ev := range r.Events {
			require.Equal(t, fmt.Sprint(seen), string(ev.Kv.Value))
			seen++
		}
		if seen == n {
			break
		}
	}
	require.Equal(t, n, seen)
}
