package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/virtual"
)

func TestALeaseOutlivesACrashOfAllMembersAndExpires(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true, TLS: true, Autopilot: true,
			Archive: true, LocalHistory: true, Proxy: true, LittleMemory: true})
		k := c.Cairn(c.URLs()...)
		lease, err := k.Grant(t.Context(), 60)
		require.NoError(t, err)
		_, err = k.Put(t.Context(), "key", "value", client.WithLease(lease.ID))
		require.NoError(t, err)
		for _, m := range c.Members {
			m.Crash()
		}
		for _, m := range c.Members {
			m.Start()
		}
		keys := func() int64 {
			r, err := c.Etcd(c.ProxyURL()).Get(t.Context(), "key")
			require.NoError(t, err)
			return r.Count
		}
		time.Sleep(55 * time.Second)
		require.EqualValues(t, 1, keys())
		time.Sleep(35 * time.Second)
		require.Zero(t, keys())
	})
}
