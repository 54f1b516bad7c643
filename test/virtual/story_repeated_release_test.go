//go:build long

package virtual_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	recipe "github.com/cairn-kv/cairn/client/experimental/recipes"
	"github.com/cairn-kv/cairn/test/virtual"
)

// failingDeletes is a KV whose deletions do not reach the server.
type failingDeletes struct{ client.KV }

func (failingDeletes) Delete(
	context.Context, string, ...client.OpOption,
) (*client.DeleteResponse, error) {
	return nil, errors.New("the deletion has failed")
}

func (s *story) sessionOfNewClient() *concurrency.Session {
	session, err := concurrency.NewSession(s.Cairn(s.URLs()...))
	require.NoError(s.t, err)
	return session
}

func TestAFailedUnlockOfAnRWMutexCanBeRepeated(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		session := s.sessionOfNewClient()
		c, m := session.Client(), recipe.NewRWMutex(session, "rw")
		require.NoError(t, m.Lock())
		working := c.KV
		c.KV = failingDeletes{working}
		require.Error(t, m.Unlock())
		c.KV = working
		require.NoError(t, m.Unlock())
		require.Zero(t, s.count("rw/"))
	})
}

func TestALateLeaveDoesNotWaitForTheNextRound(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		fast := recipe.NewDoubleBarrier(s.sessionOfNewClient(), "phase", 2)
		slow := recipe.NewDoubleBarrier(s.sessionOfNewClient(), "phase", 2)
		leaveSlow := func() error {
			ctx, cancel := context.WithTimeout(s.ctx, time.Second)
			defer cancel()
			return slow.LeaveContext(ctx)
		}
		entering := s.begin(fast.Enter)
		require.NoError(t, slow.Enter())
		require.NoError(t, entering.result("both have entered"))
		require.ErrorIs(t, leaveSlow(), context.DeadlineExceeded)
		require.NoError(t, fast.Leave())

		entering = s.begin(fast.Enter)
		require.NoError(t, leaveSlow())
		require.NoError(t, slow.Enter())
		require.NoError(t, entering.result("the next round begins"))
	})
}
