package lock_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/wire"
)

func TestALockEndsWithItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, fakekv.StartOn(t, memnet.Listen), new(wire.Wire))
		for _, age := range []time.Duration{0, time.Second, 100 * time.Second} {
			h, err := lock.Lock{Client: c, Name: "job"}.Acquire(soon(t))
			require.NoError(t, err)
			time.Sleep(age)
			require.False(t, h.Lost())
			_, err = c.Delete(soon(t), "job/", client.WithPrefix())
			require.NoError(t, err)
			synctest.Wait()
			require.Equal(t, lock.ErrLost, context.Cause(h.Context()))
			require.NoError(t, h.Release())
		}
	})
}

func TestHoldersWithOtherNamesExclude(t *testing.T) {
	c := connect(t, fakekv.StartOn(t, memnet.Listen), new(wire.Wire))
	l, err := c.Grant(soon(t), 600)
	require.NoError(t, err)
	for i, id := range []string{fmt.Sprint(int64(l.ID)), fmt.Sprintf("%X", int64(l.ID)), "",
		"host-1", "http://host:80", "write/1798000000000000000"} {
		name := fmt.Sprint("job", i)
		_, err := c.Put(soon(t), name+"/"+id, "", client.WithLease(l.ID))
		require.NoError(t, err)
		_, err = lock.Lock{Client: c, Name: name}.TryAcquire(soon(t))
		require.ErrorIs(t, err, lock.ErrHeld, id)
	}
}

func TestInstancesAndNestedLocksDoNotExclude(t *testing.T) {
	c := connect(t, fakekv.StartOn(t, memnet.Listen), new(wire.Wire))
	l, err := c.Grant(soon(t), 600)
	require.NoError(t, err)
	_, err = c.Put(soon(t), "web/b/read/1798000000000000000", "", client.WithLease(l.ID))
	require.NoError(t, err)
	r, err := registry.Service{Client: c, Name: "web"}.Register(soon(t),
		registry.Instance{Addr: "a:1"})
	require.NoError(t, err)
	h, err := lock.Lock{Client: c, Name: "web"}.TryAcquire(soon(t))
	require.NoError(t, err)
	require.NoError(t, h.Release())
	require.NoError(t, r.Close())
}
