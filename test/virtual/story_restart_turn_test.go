//go:build long

package virtual_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/test/virtual"
)

// listedInstance returns an instance of the service web, with a client of its own.
func (s *story) listedInstance(address string) *registry.Entry {
	web := registry.Service{Client: s.Cairn(s.URLs()...), Name: "web", TTL: victimTTL}
	e, err := web.Entry(s.ctx, "", address)
	require.NoError(s.t, err)
	e.Announce(func(error) {})
	s.await("the registration", func() bool { return s.count("web/"+address) == 1 })
	return e
}

// turnWithin returns nil if the instance still waits after a time.
func (s *story) turnWithin(d time.Duration, e *registry.Entry, changed int64) *registry.Turn {
	ctx, cancel := context.WithTimeout(s.ctx, d)
	defer cancel()
	turn, _ := e.AwaitTurn(ctx, changed, func(error) {})
	return turn
}

func TestTheTurnToRestartOutlastsItsLease(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		a, b := s.listedInstance("a:80"), s.listedInstance("b:80")
		changed := s.put("config/color", "red")
		turn := s.turnWithin(time.Minute, a, changed)
		require.Nil(t, s.turnWithin(time.Minute, b, changed))
		require.True(t, turn.Sure())

		all, err := s.k.Leases(s.ctx)
		require.NoError(t, err)
		for _, lease := range all.Leases {
			s.ok(s.k.Revoke(s.ctx, lease.ID))
		}
		time.Sleep(victimTTL)
		require.False(t, turn.Sure())
		require.Nil(t, s.turnWithin(time.Minute, b, changed))

		turn.Release()
		s.turnWithin(time.Minute, b, changed).Release()
	})
}

// A bad setting may stay for longer than the cluster keeps its history.
func TestAnInstanceThatLeavesInItsTurnHoldsBackTheOthersAfterACompaction(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		a, b := s.listedInstance("a:80"), s.listedInstance("b:80")
		changed := s.put("config/color", "red")
		turn := s.turnWithin(time.Minute, a, changed)
		require.NoError(t, a.Withdraw())
		next := make(chan *registry.Turn, 1)
		go func() { next <- s.turnWithin(time.Hour, b, changed) }()
		time.Sleep(time.Second)

		s.ok(s.k.Compact(s.ctx, s.put("other", "")))
		turn.Release()
		time.Sleep(time.Minute)
		require.Empty(t, next)

		s.listedInstance("c:80")
		(<-next).Release()
	})
}
