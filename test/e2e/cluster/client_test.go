//go:build e2e

package cluster

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/process"
)

// TestTheClientLeavesAFrozenMember: the process of a member stops without closing its connections.
// The client uses the others, keeps its lock, and comes back when the member goes on.
func TestTheClientLeavesAFrozenMember(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	g.Agree()
	var urls []string
	for _, m := range g.Members {
		urls = append(urls, m.URL())
	}
	c, err := client.Connect(within(t, patience), urls...)
	require.NoError(t, err)
	defer c.Close()
	held, err := lock.Lock{Client: c, Name: "job", TTL: patience}.Acquire(within(t, patience))
	require.NoError(t, err)
	defer held.Release()

	for _, frozen := range []*process.Member{g.Followers()[0], g.Leader()} {
		frozen.Signal(syscall.SIGSTOP)
		at := slices.Index(g.Members, frozen)
		for ctx := within(t, patience); c.Health()[at].InUse; {
			_, err := c.Get(ctx, "a")
			require.NoError(t, err, "the client does not leave the member")
		}
		// A call to the frozen member would wait for seconds, and these have one patience.
		ctx := within(t, patience)
		for range 200 {
			_, err := c.Get(ctx, "a")
			require.NoError(t, err)
		}
		_, err := held.Guarded().Put(within(t, patience), "job/state", "mine")
		require.NoError(t, err)
		frozen.Signal(syscall.SIGCONT)
		require.Eventually(t, func() bool {
			for _, h := range c.Health() {
				if !h.InUse {
					return false
				}
			}
			return true
		}, patience, 50*time.Millisecond)
	}
	require.NoError(t, held.Context().Err())
}
