//go:build long

package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/misread"
	"github.com/cairn-kv/cairn/test/virtual"
)

func TestAMisreadEntryShowsWithinTwoMinutes(t *testing.T) {
	tell(t, virtual.Features{Passwords: true}, func(t *testing.T, s *story) {
		for _, kind := range []misread.Kind{misread.Skips, misread.Alters} {
			for _, odd := range []*virtual.Member{s.Followers()[0], s.Leader()} {
				misreadPut(t, s.Cluster, odd, s.others(odd)[0], kind)
				s.ok(s.Cairn(odd.URL()).Status(s.ctx, odd.URL())) // both clients log in first
				heal(t, s.at(odd))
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

func TestCorruptionIsFoundByCompaction(t *testing.T) {
	f := withOptions(func(cfg *config.Config) {
		cfg.InitialCorruptCheckMaxBytes, cfg.CompactHashCheckTime = -1, time.Second
	})
	tell(t, f, func(t *testing.T, s *story) {
		s.put(misread.Key, "right")
		rev := s.put("later", "")
		s.agree()
		k, odd := s.at(s.Leader()), s.Followers()[0]
		id := s.id(odd)
		require.NoError(t, odd.Stop())
		odd.ChangeValue("right", "wrong")
		s.start(odd)
		time.Sleep(5 * time.Second)
		require.Empty(t, corruptMembers(t, k))

		s.ok(k.Compact(s.ctx, rev))
		s.await("the alarm", func() bool { return refuses(odd) })
		require.Equal(t, []uint64{id}, corruptMembers(t, k))
	})
}

// readsAt makes one attempt, as a client without retries does.
func (s *story) readsAt(m *virtual.Member) func() bool {
	kv := pb.NewKVClient(s.Conn(m.URL()))
	return func() bool {
		_, err := kv.Range(s.ctx, &pb.RangeRequest{Key: []byte(misread.Key), Serializable: true})
		return err == nil
	}
}

// `alarm disarm` ends all alarms, also if the operator means NOSPACE.
func TestADisarmedMemberServesOnlyConfirmedData(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		k, odd := s.at(s.Leader()), s.Followers()[0]
		reads, id := s.readsAt(odd), s.id(odd)
		misreadPut(t, s.Cluster, odd, s.Leader(), misread.Alters)
		s.ok(k.AlarmDisarm(s.ctx, &clientv3.AlarmMember{}))
		for range 30 {
			require.False(t, reads())
			time.Sleep(100 * time.Millisecond)
		}
		require.Equal(t, []uint64{id}, corruptMembers(t, k))
		heal(t, s.at(odd))

		s.ok(pb.NewMaintenanceClient(k.ActiveConnection()).Alarm(s.ctx, &pb.AlarmRequest{
			Action: pb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: pb.AlarmType_CORRUPT}))
		s.await("the false alarm", func() bool { return !reads() })
		s.ok(k.AlarmDisarm(s.ctx, &clientv3.AlarmMember{}))
		require.Less(t, s.await("the sound member serves", reads), 3*time.Second)
	})
}

func TestAStoredQuarantineOfSoundMembersEnds(t *testing.T) {
	for name, c := range map[string]struct{ running, quarantined int }{
		"one of three": {3, 1}, "two of three": {3, 2}, "all": {3, 3},
		"one of two": {2, 1}, "both": {2, 2}, "a forced cluster": {1, 1},
	} {
		force := false
		f := withOptions(func(cfg *config.Config) { cfg.ForceNewCluster = force })
		t.Run(name, func(t *testing.T) {
			tell(t, f, func(t *testing.T, s *story) {
				s.put(misread.Key, "right")
				s.agree()
				ids := []uint64{s.id(s.nth(0)), s.id(s.nth(1)), s.id(s.nth(2))}
				for i, m := range s.Members {
					require.NoError(t, m.Stop())
					if i < c.quarantined {
						m.StoreQuarantine(ids[i])
					}
				}

				force = c.running == 1
				s.start(s.Members[:c.running]...)
				for i, m := range s.Members[:c.running] {
					s.await(m.Name+" serves", s.readsAt(m))
					s.ok(s.at(m).Put(s.ctx, "k", "v"))
					s.await("the file goes", func() bool { return !m.HasQuarantine(ids[i]) })
				}
			})
		})
	}
}

func TestAMemberThatRestartsInQuarantineServesNothing(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.put(misread.Key, "right")
		s.agree()
		odd := s.Followers()[0]
		id := s.id(odd)
		require.NoError(t, odd.Stop())
		odd.ChangeValue("right", "wrong")
		odd.StoreQuarantine(id)

		s.start(odd)
		require.False(t, s.readsAt(odd)())
		s.await("the alarm", func() bool { return refuses(odd) })
		time.Sleep(time.Minute)
		require.True(t, odd.HasQuarantine(id))
		heal(t, s.at(odd))
	})
}
