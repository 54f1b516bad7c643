package lock_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/wire"
)

// One member puts the key of a lock. The next call can reach another one before the key does.
func TestALaggingMemberEndsNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fakekv.StartOn(t, memnet.Listen)
		s.Lagging = true
		h, err := lock.Lock{Client: connect(t, s, new(wire.Wire)), Name: "job"}.Acquire(soon(t))
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.False(t, h.Lost())

		anotherGuardFails := func(context.Context, *lock.Held) error { return client.ErrGuard }
		require.Equal(t, client.ErrGuard, h.Run(soon(t), anotherGuardFails))
	})
}
