package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/connectivity"

	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

func TestAHeldConnectionIsNotReady(t *testing.T) {
	with(t, lean, func(f *fixture) {
		s := f.server.(*Server)
		s.Hold()
		c := f.client()
		call := c.begin(f.Context(), "Echo")
		pause(15 * time.Second)
		require.Equal(f, connectivity.Connecting, c.GetState())

		s.Release()
		require.NoError(f, <-call)
	})
}

func TestWhoIsNotHeld(t *testing.T) {
	with(t, lean, func(f *fixture) {
		f.server.(*Server).Hold()
		eager, asking := f.raw(), f.raw()
		eager.call("Echo")
		require.Equal(f, "200/0", eager.newest().outcome)

		asking.ping()
		require.Zero(f, asking.seen().acks)
		asking.set(refusal.EarlySetting, 1)
		require.Equal(f, 1, asking.seen().acks)
	})
}

func TestHeldConnectionsEndWithTheirClientsOrTheServer(t *testing.T) {
	with(t, lean, func(f *fixture) {
		s := f.server.(*Server)
		s.Hold()
		f.raw()
		require.NoError(f, f.raw().socket.Close())
		pause(3 * time.Hour)
		require.Len(f, s.conns, 1)

		began := time.Now()
		s.GracefulStop()
		require.Zero(f, time.Since(began))
	})
}
