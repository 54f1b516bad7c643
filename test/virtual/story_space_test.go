//go:build long

package virtual_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/test/virtual"
)

func (s *story) putLarge(k clientv3.KV, key string) error {
	_, err := k.Put(s.ctx, key, randomValue())
	time.Sleep(100 * time.Millisecond) // the members measure meanwhile
	return err
}

// fill writes versions of one key through a member, until that member raises NOSPACE.
func (s *story) fill(m *virtual.Member) {
	s.t.Helper()
	k := s.at(m)
	var err error
	for i := 0; err == nil && i < 2*smallQuota/largeValue; i++ {
		err = s.putLarge(k, "large")
	}
	require.ErrorIs(s.t, err, rpctypes.ErrNoSpace)
	require.Equal(s.t, []uint64{s.id(m)}, s.alarmed())
}

func (s *story) alarmed() (ids []uint64) {
	s.t.Helper()
	r, err := s.k.AlarmList(s.ctx)
	require.NoError(s.t, err)
	for _, a := range r.Alarms {
		ids = append(ids, a.MemberID)
	}
	return ids
}

func (s *story) raiseNoSpace(id uint64) {
	s.t.Helper()
	s.ok(pb.NewMaintenanceClient(s.k.ActiveConnection()).Alarm(s.ctx, &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: pb.AlarmType_NOSPACE}))
}

func (s *story) compactAll(k *clientv3.Client, opts ...clientv3.CompactOption) {
	s.t.Helper()
	s.ok(k.Compact(s.ctx, s.get(k, "any").Header.Revision, opts...))
}

func TestCompactedRecordsDoNotFillTheQuota(t *testing.T) {
	tell(t, withOptions(withSmallQuota), func(t *testing.T, s *story) {
		m := s.nth(0)
		k := s.at(m)
		write := func() {
			for i := range smallQuota / largeValue * 9 / 10 {
				require.NoError(t, s.putLarge(k, fmt.Sprint("large", i%2)))
			}
		}
		write()
		require.Greater(t, s.status(m).DbSizeInUse, int64(smallQuota*8/10))
		s.compactAll(k, clientv3.WithCompactPhysical())
		require.InDelta(t, 2*largeValue, s.status(m).DbSizeInUse, largeValue/2)
		require.NoError(t, m.Stop())
		s.start(m)
		time.Sleep(time.Second)
		for _, m := range s.Members {
			require.InDelta(t, 2*largeValue, s.status(m).DbSizeInUse, largeValue/2, m.Name)
		}
		for range 2 {
			write()
			s.compactAll(k)
		}
		require.Empty(t, s.alarmed())
	})
}

// The database is so slow that the size in use still has the compacted records.
func TestAWriteWaitsForCompactedRecordsToGo(t *testing.T) {
	tell(t, withOptions(withSmallQuota), func(t *testing.T, s *story) {
		m := s.nth(0)
		k := s.at(m)
		for _, delay := range []time.Duration{20 * time.Millisecond, virtual.Hang} {
			s.fill(m)
			s.ok(k.AlarmDisarm(s.ctx, &clientv3.AlarmMember{}))
			m.SlowDatabase(delay)
			s.compactAll(k)
			if err := s.putLarge(k, "large"); delay == virtual.Hang {
				require.ErrorIs(t, err, rpctypes.ErrNoSpace)
			} else {
				require.NoError(t, err)
			}
			require.Empty(t, s.alarmed())
			s.Repair()
		}
		time.Sleep(time.Second)
		require.NoError(t, s.putLarge(k, "large"))
	})
}

func TestAMemberWithdrawsOnlyItsOwnAlarm(t *testing.T) {
	tell(t, withOptions(withSmallQuota), func(t *testing.T, s *story) {
		m, other := s.Followers()[0], s.id(s.Leader())
		s.fill(m)
		time.Sleep(3 * quota.Calm)
		require.Len(t, s.alarmed(), 1, "the database is still full")
		s.compactAll(s.k)
		took := s.await("the alarm ends", func() bool { return len(s.alarmed()) == 0 })
		require.InDelta(t, quota.Calm.Seconds(), took.Seconds(), 2)
		s.logged(m, "withdrawing the alarm NOSPACE")

		// The ritual of etcd ends the alarm at once.
		s.fill(m)
		s.compactAll(s.k, clientv3.WithCompactPhysical())
		for _, m := range s.Members {
			s.ok(s.k.Defragment(s.ctx, m.URL()))
		}
		ended, err := s.k.AlarmDisarm(s.ctx, &clientv3.AlarmMember{})
		require.NoError(t, err)
		require.Len(t, ended.Alarms, 1)
		s.put("k", "v")

		byHand := []uint64{0, s.id(m), other}
		for _, id := range byHand {
			s.raiseNoSpace(id)
		}
		time.Sleep(3 * quota.Calm)
		m.Crash()
		s.start(m)
		time.Sleep(3 * quota.Calm)
		require.ElementsMatch(t, byHand, s.alarmed())
	})
}

func TestTheAlarmEndsAfterARestartWithALargerQuota(t *testing.T) {
	larger := false
	tell(t, withOptions(func(cfg *config.Config) {
		if !larger {
			withSmallQuota(cfg)
		}
	}), func(t *testing.T, s *story) {
		s.fill(s.nth(0))
		time.Sleep(2 * time.Second)
		larger = true
		for _, m := range s.Members {
			m.Crash()
		}
		s.start(s.Members...)
		s.await("the alarm ends", func() bool { return len(s.alarmed()) == 0 })
		s.put("k", "v")
	})
}

func TestAutomaticCompactionSurvivesRestarts(t *testing.T) {
	const life, lives = 6 * time.Second, 8
	for mode, retention := range map[string]string{"periodic": "15s", "revision": "15"} {
		t.Run(mode, func(t *testing.T) {
			tell(t, withOptions(func(cfg *config.Config) {
				cfg.AutoCompactionMode, cfg.AutoCompactionRetention = mode, retention
			}), func(t *testing.T, s *story) {
				var revisions []int64 // one for each second
				kept := func(back int) error {
					rev := revisions[max(0, len(revisions)-back)]
					_, err := s.k.Get(s.ctx, "k", clientv3.WithRev(rev))
					return err
				}
				var begun []time.Time // of the puts
				// A start and an election take time, too, so 15 s can have fewer than 15 puts.
				retained := func() int {
					if mode == "revision" {
						return 15
					}
					oldest, _ := slices.BinarySearchFunc(begun, time.Now().Add(-15*time.Second),
						time.Time.Compare)
					return len(begun) - oldest
				}
				for i := range lives {
					for range life / time.Second {
						begun = append(begun, time.Now())
						revisions = append(revisions, s.put("k", "v"))
						require.NoError(t, kept(retained()))
						time.Sleep(time.Second)
					}
					for _, m := range s.Members {
						if i%2 == 0 {
							m.Crash()
						} else {
							require.NoError(t, m.Stop())
						}
					}
					s.start(s.Members...)
					s.k = s.at(s.Members...)
					if i == lives-1 {
						require.ErrorIs(t, kept(30), rpctypes.ErrCompacted)
					}
				}
			})
		})
	}
}
