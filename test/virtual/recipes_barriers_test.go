//go:build long

package virtual_test

import (
	"context"
	"errors"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	recipe "github.com/cairn-kv/cairn/client/experimental/recipes"
)

// checkBarrierHolder: the barrier stays closed until a release, whatever becomes of its holder.
func checkBarrierHolder(s *story, victim *actor) {
	held, other := recipe.NewBarrier(victim.Client, "gate"), recipe.NewBarrier(s.Cairn(s.URLs()...),
		"gate")
	require.NoError(s.t, victim.call(func(context.Context) error { return held.Hold() }))
	require.ErrorIs(s.t, held.Hold(), recipe.ErrKeyExists)
	waiter := s.begin(other.Wait)
	victim.strike()
	s.settle()
	require.False(s.t, waiter.ended.Load(), "the barrier is closed")

	if victim.mishap == processDies {
		held = other
	}
	require.NoError(s.t, victim.call(func(context.Context) error { return held.Release() }))
	require.NoError(s.t, waiter.result("the barrier is open"))
	require.NoError(s.t, held.Release())
}

// checkBarrierWaiter: a wait succeeds when the key of the barrier is gone, and only then.
func checkBarrierWaiter(s *story, victim *actor) {
	held := recipe.NewBarrier(s.bystander().Client, "gate")
	require.NoError(s.t, held.Hold())
	gate := recipe.NewBarrier(victim.Client, "gate")
	waiter := s.begin(func() error { return victim.call(gate.WaitContext) })
	victim.strike()
	require.False(s.t, waiter.succeeded(), "the barrier is closed")

	if victim.mishap == keyDeleted {
		s.ok(s.k.Delete(s.ctx, "gate"))
	} else {
		require.NoError(s.t, held.Release())
	}
	err := waiter.result("the wait ends")
	require.Equal(s.t, victim.mishap.is(contextEnds, processDies), err != nil, "%v", err)
}

// checkEntering lets the victim and three others enter a barrier for three. Exactly three pass.
func checkEntering(s *story, victim *actor) {
	enter := func(a *actor) *pendingCall {
		b := recipe.NewDoubleBarrier(a.session(), "phase", 3)
		return s.begin(func() error {
			err := a.call(b.EnterContext)
			if err == nil {
				assert.NotEmpty(s.t, a.keys(), "the wait has ended without a key")
				assert.Equal(s.t, 3, s.count("phase/waiters/"), "processes in the barrier")
			}
			return err
		})
	}
	calls := []*pendingCall{enter(victim)}
	victim.strike()
	s.settle()
	for range 3 {
		calls = append(calls, enter(s.bystander()))
	}

	passed := 0
	for _, call := range calls {
		if call.result("each call ends") == nil {
			passed++
		}
	}
	require.Equal(s.t, 3, passed)
	require.Equal(s.t, victim.mishap.harmless(), calls[0].succeeded(), "%v", calls[0].err)
}

// checkLeaving: the other process leaves when the victim leaves or is gone, and not before. Then
// the barrier is closed for the next round.
func checkLeaving(s *story, victim *actor) {
	barrier := func(a *actor) *recipe.DoubleBarrier {
		return recipe.NewDoubleBarrier(a.session(), "phase", 2)
	}
	first, second, third := barrier(victim), barrier(s.bystander()), barrier(s.bystander())
	entering := s.begin(first.Enter)
	require.NoError(s.t, second.Enter())
	require.NoError(s.t, entering.result("both have entered"))

	leaving := s.begin(second.Leave)
	victim.strike()
	s.settle()
	lost := victim.mishap.takesKey()
	require.Equal(s.t, lost, leaving.succeeded(), "the other process has left")
	if !lost {
		require.NoError(s.t, victim.insist(first.LeaveContext))
		third = first // it enters again while the other one still leaves
	}

	entering = s.begin(third.Enter)
	require.NoError(s.t, leaving.result("the other process has left"))
	require.False(s.t, entering.ended.Load(), "one process passes a barrier for two")
	require.NoError(s.t, errors.Join(second.Enter(), entering.result("the next round begins")))
}
