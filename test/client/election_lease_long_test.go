//go:build long

package client_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/election"
	"github.com/cairn-kv/cairn/client/lock"
)

// If the lease is lost, the context of the leader ends, and it takes part again, whatever lead
// returns.
func TestALeaderThatLosesItsLease(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	admin := s.Client()
	times := 0
	err := election.Election{Client: s.Client(), Name: "e", ID: "a"}.Run(soon(t),
		func(ctx context.Context, h *lock.Held) error {
			if times++; times == 3 {
				return nil
			}
			leases, err := admin.Leases(ctx)
			require.NoError(t, err)
			_, err = admin.Revoke(soon(t), leases.Leases[0].ID)
			require.NoError(t, err)
			if times == 1 { // the server tells it
				_, err := h.Guarded().Put(soon(t), "e/state", "")
				require.Equal(t, client.ErrGuard, err)
				return err
			}
			<-ctx.Done()
			require.ErrorIs(t, context.Cause(ctx), lock.ErrLost)
			return ctx.Err()
		})
	require.NoError(t, err)
	require.Equal(t, 3, times)
}

// Candidates that come at the same time may exceed a limit. They try again.
func TestCandidatesWithARateLimit(t *testing.T) {
	t.Parallel()
	c := cairntest.New(t).Client()
	require.NoError(t, c.LimitSet(soon(t), client.Limit{WritesPerSecond: 1, WriteBurst: 1,
		LimitTarget: client.LimitTarget{Kind: client.LimitPrefix, Name: []byte("e/")}}))
	ended := make(chan error)
	for range 3 {
		go func() {
			ended <- election.Election{Client: c, Name: "e", ID: "a"}.Run(soon(t),
				func(context.Context, *lock.Held) error { return nil })
		}()
	}
	for range 3 {
		require.NoError(t, <-ended)
	}
}
