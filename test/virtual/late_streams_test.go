//go:build long

package virtual_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/virtual"
)

// A member that has been cut off for long responds with "no leader", and cannot know whether the
// client has other endpoints. cairn's client and proxy know that.
func TestANewStrictStreamPassesALeaderlessMember(t *testing.T) {
	for name, f := range map[string]virtual.Features{"client": {}, "proxy": {Proxy: true}} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				c := virtual.New(t, f)
				lease, err := c.Cairn(c.Leader().URL()).Grant(t.Context(), 600)
				require.NoError(t, err)
				c.Followers()[0].Isolate()
				time.Sleep(10 * time.Second)
				urls := c.URLs()
				for range 2 * len(urls) {
					urls = append(urls[1:], urls[0])
					if f.Proxy {
						urls = []string{c.ProxyURL()}
					}
					k := c.Cairn(urls...)
					time.Sleep(10 * time.Millisecond) // it connects to all
					ctx, cancel := context.WithCancel(client.WithRequireLeader(t.Context()))
					renewals, err := k.KeepAlive(ctx, lease.ID)
					require.NoError(t, err)
					assert.NotNil(t, <-renewals)
					created := <-k.Watch(ctx, "k", client.WithCreatedNotify())
					assert.NoError(t, created.Err())
					cancel()
					require.NoError(t, k.Close())
				}
			})
		})
	}
}

func TestANewStrictStreamEndsIfNoEndpointHasALeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Proxy: true})
		lease, err := c.Cairn(c.URLs()...).Grant(t.Context(), 600)
		require.NoError(t, err)
		c.CutAll()
		time.Sleep(10 * time.Second)
		for _, urls := range [][]string{c.URLs(), {c.ProxyURL()}} {
			ctx, cancel := context.WithTimeout(client.WithRequireLeader(t.Context()), 2*time.Second)
			k := c.Cairn(urls...)
			ended := <-k.Watch(ctx, "k")
			require.ErrorIs(t, ended.Err(), rpctypes.ErrNoLeader)
			renewals, err := k.KeepAlive(ctx, lease.ID)
			require.NoError(t, err)
			require.Nil(t, <-renewals)
			require.NoError(t, ctx.Err())
			cancel()
		}
	})
}
