//go:build long

package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/misread"
	"github.com/cairn-kv/cairn/test/virtual"
)

func TestAMisreadEntryShowsWithinTwoMinutes(t *testing.T) {
	tell(t, virtual.Features{Passwords: true}, func(t *testing.T, s *story) {
		for _, kind := range []misread.Kind{misread.Skips, misread.Alters} {
			for _, odd := range []*virtual.Member{s.Followers()[0], s.Leader()} {
				k := s.at(odd)
				misreadPut(t, s.Cluster, odd, s.others(odd)[0], kind)
				heal(t, k)
			}
		}
		s.agree()
	})
}

func TestACorruptMemberPassesTheOnlyNewestLogOn(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		leader, odd, behind := s.Leader(), s.Followers()[0], s.Followers()[1]
		misreadPut(t, s.Cluster, odd, leader, misread.Skips)
		require.NoError(t, behind.Stop())
		s.ok(s.at(leader).Put(s.ctx, "last", "write"))
		leader.Crash()
		odd.Crash()
		s.start(behind, odd)

		s.await("the sound member leads", behind.Leads)
		k := s.at(behind)
		require.Len(t, s.get(k, "last").Kvs, 1)
		require.True(t, refuses(odd))
		time.Sleep(2 * time.Minute)
		s.ok(k.Put(s.ctx, "a tie with it", "stops no write"))
		heal(t, s.at(odd))
	})
}

func TestADamagedRecordIsFoundWithinAnHour(t *testing.T) {
	slowAndUnchecked := withOptions(func(cfg *config.Config) {
		cfg.InitialCorruptCheckMaxBytes = 0
		cfg.HeartbeatInterval, cfg.ElectionTimeout = time.Second, 5*time.Second
	})
	tell(t, slowAndUnchecked, func(t *testing.T, s *story) {
		s.put(misread.Key, "right")
		s.agree()
		odd := s.Followers()[0]
		require.NoError(t, odd.Stop())
		odd.ChangeValue("right", "wrong")
		s.start(odd)

		time.Sleep(5 * time.Minute)
		require.False(t, refuses(odd), "the light check reads no record")
		time.Sleep(55 * time.Minute)
		require.True(t, refuses(odd))
		heal(t, s.at(odd))
	})
}
