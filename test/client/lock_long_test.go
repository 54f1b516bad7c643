//go:build long

package client_test

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/wire"
)

// Holders read a counter, pause until their lease has ended, and then write the counter. Another
// holder counts in each pause. Without Guarded the late writes undo its work.
func TestPausedHolders(t *testing.T) {
	t.Parallel()
	const pauses = 10
	lostUpdates := func(kvOf func(*client.Client, *lock.Held) client.KV) int {
		s := cairntest.New(t)
		awake, acknowledged := s.Client(), 0
		_, err := awake.Put(soon(t), "counter", "")
		require.NoError(t, err)
		count := func(c *client.Client, pause func()) {
			held, err := lock.Lock{Client: c, Name: "lock", TTL: time.Hour}.Acquire(soon(t))
			require.NoError(t, err)
			defer func() { _ = held.Release() }()
			marks, err := c.GetValue(soon(t), "counter")
			require.NoError(t, err)
			pause()
			if _, err = kvOf(c, held).Put(soon(t), "counter", marks+"|"); err != client.ErrGuard {
				require.NoError(t, err)
				acknowledged++
			}
		}
		for range pauses {
			var w wire.Wire
			paused, err := client.New(client.Config{Endpoints: []string{s.Endpoint()},
				DialOptions: []grpc.DialOption{grpc.WithContextDialer(w.Dial)}})
			require.NoError(t, err)
			count(paused, func() {
				w.Cut() // a paused process renews no lease
				testtime.Until(t, "the expiry of the lock", func() bool {
					// a renewal may still be on its way
					s.Advance(2 * time.Hour)
					r, err := awake.Get(soon(t), "lock/", client.WithPrefix())
					return err == nil && r.Count == 0
				})
				other := s.Client()
				count(other, func() {})
				_ = other.Close()
				w.Mend()
				_, err := paused.Get(soon(t), "counter") // waits for the new connection
				require.NoError(t, err)
			})
			_ = paused.Close()
		}
		marks, err := awake.GetValue(soon(t), "counter")
		require.NoError(t, err)
		return acknowledged - len(marks)
	}
	guarded := func(_ *client.Client, h *lock.Held) client.KV { return h.Guarded() }
	plain := func(c *client.Client, _ *lock.Held) client.KV { return c }
	require.Zero(t, lostUpdates(guarded))
	require.Equal(t, pauses, lostUpdates(plain))
}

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
	<-held.Context().Done()
	require.NoError(t, held.Release())
	require.NoError(t, held.Release())
	require.Equal(t, lock.ErrLost, context.Cause(held.Context()))
	require.NoError(t, other.Release())
	require.Equal(t, lock.ErrReleased, context.Cause(other.Context()))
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
