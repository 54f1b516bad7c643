package lock_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/examples"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/wire"
)

// endpoint is the address of a server for the examples.
var endpoint string

func TestMain(m *testing.M) { examples.Main(m, &endpoint) }

var soon = testtime.Context

// If the server cannot be reached, the context ends while the lease still lives.
func TestTheContextEndsBeforeTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w wire.Wire
		c := connect(t, fakekv.StartOn(t, memnet.Listen), &w)
		began := time.Now()
		l := lock.Lock{Client: c, Name: "job", TTL: 5 * time.Second}
		err := l.Do(soon(t), func(ctx context.Context, h *lock.Held) error {
			w.Cut()
			<-ctx.Done()
			require.Equal(t, lock.ErrLost, context.Cause(ctx))
			require.Less(t, time.Since(began), l.TTL)
			c.Close() // Release need not wait
			return nil
		})
		require.ErrorIs(t, err, lock.ErrLost)
	})
}

// Without a connection, a caller waits 5 s for all that there is to tidy up.
func TestAcquireReturnsSoonAfterItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fakekv.StartOn(t, memnet.Listen)
		other := connect(t, s, new(wire.Wire))
		held, err := lock.Lock{Client: other, Name: "job"}.Acquire(soon(t))
		require.NoError(t, err)
		var w wire.Wire
		c := connect(t, s, &w)
		ctx, cancel := context.WithCancel(soon(t))
		result := make(chan error)
		go func() {
			_, err := lock.Lock{Client: c, Name: "job"}.Acquire(ctx)
			result <- err
		}()
		synctest.Wait() // an earlier cut could hit a call, which would fail Acquire
		w.Cut()
		cancel()
		began := time.Now()
		require.ErrorIs(t, <-result, context.Canceled)
		require.Less(t, time.Since(began), 9*time.Second)
		require.NoError(t, held.Release())
	})
}

// connect returns a client of a server in memory.
func connect(t *testing.T, s *fakekv.Server, w *wire.Wire) *client.Client {
	c, err := client.New(client.Config{Endpoints: []string{s.Addr},
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(w.Dial)}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}
