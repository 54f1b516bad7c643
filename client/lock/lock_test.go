package lock_test

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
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

func TestDoIsExclusive(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	counter, inside := 0, false
	var tokens []int64
	var all sync.WaitGroup
	for range 4 {
		l := lock.Lock{Client: s.Client(), Name: "counter"}
		all.Go(func() {
			for range 5 {
				err := l.Do(soon(t), func(ctx context.Context, h *lock.Held) error {
					if inside {
						t.Error("two holders")
					}
					inside = true
					counter++
					tokens = append(tokens, h.Token())
					_, err := h.Guarded().Put(ctx, "counter/value", strconv.Itoa(counter))
					inside = false
					return err
				})
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	require.Equal(t, 20, counter)
	for i := range tokens[1:] {
		require.Less(t, tokens[i], tokens[i+1], "each holder has a larger token")
	}
}

// A holder whose time is over while it works cannot write any more.
func TestALostLock(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	slow, next := s.Client(), s.Client()
	held, err := lock.Lock{Client: slow, Name: "job"}.Acquire(soon(t))
	require.NoError(t, err)
	require.NoError(t, held.Context().Err())
	_, err = lock.Lock{Client: next, Name: "job"}.TryAcquire(soon(t))
	require.ErrorIs(t, err, lock.ErrHeld)
	_, err = held.Guarded().Put(soon(t), "result", "1")
	require.NoError(t, err)

	leases, err := next.Leases(soon(t))
	require.NoError(t, err)
	_, err = next.Revoke(soon(t), leases.Leases[0].ID) // as if the holder had been paused
	require.NoError(t, err)
	other, err := lock.Lock{Client: next, Name: "job"}.TryAcquire(soon(t))
	require.NoError(t, err)
	require.Greater(t, other.Token(), held.Token())
	_, err = held.Guarded().Put(soon(t), "result", "late")
	require.Equal(t, client.ErrGuard, err)
	value, err := next.GetValue(soon(t), "result")
	require.NoError(t, err)
	require.Equal(t, "1", value)
	require.NoError(t, held.Release())
	require.NoError(t, held.Release())
	require.Equal(t, lock.ErrReleased, context.Cause(held.Context()))
	require.NoError(t, other.Release())
}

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

func TestALockAndAMutexExcludeEachOther(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	session, err := concurrency.NewSession(s.Client())
	require.NoError(t, err)
	m := concurrency.NewMutex(session, "job")
	require.NoError(t, m.Lock(soon(t)))
	l := lock.Lock{Client: s.Client(), Name: "job"}
	_, err = l.TryAcquire(soon(t))
	require.ErrorIs(t, err, lock.ErrHeld)
	require.NoError(t, m.Unlock(soon(t)))
	h, err := l.Acquire(soon(t))
	require.NoError(t, err)
	require.Equal(t, concurrency.ErrLocked, m.TryLock(soon(t)))
	require.NoError(t, h.Release())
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
