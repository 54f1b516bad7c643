//go:build long

package lock_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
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
				w.Cut()                             // a paused process renews no lease
				require.Eventually(t, func() bool { // a renewal may still be on its way
					s.Advance(2 * time.Hour)
					r, err := awake.Get(soon(t), "lock/", client.WithPrefix())
					return err == nil && r.Count == 0
				}, testtime.Patience, time.Millisecond)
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
