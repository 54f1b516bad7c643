//go:build long

package virtual_test

import (
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/test/virtual"
)

// longKey is the size of the keys that fill an index with few requests.
const longKey = 500_000

var littleIndex = memory.Limit(virtual.MemoryLimit).Index()

// withLittleMemory gives the smallest limit to the members for which little returns true.
func withLittleMemory(little func(*virtual.Member) bool) virtual.Features {
	return virtual.Features{Configure: func(m *virtual.Member, cfg *config.Config) {
		if little(m) {
			cfg.MemoryLimit = virtual.MemoryLimit
		}
	}}
}

// growHistory creates and deletes long keys. They stay in the index until a compaction.
func (s *story) growHistory(k clientv3.KV, bytes int64) error {
	for range bytes / longKey {
		key := make([]byte, longKey)
		_, _ = rand.Read(key)
		_, err := k.Put(s.ctx, "job/"+string(key), "v")
		if err != nil {
			return err
		}
		s.ok(k.Delete(s.ctx, "job/", clientv3.WithPrefix()))
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

// findingOf returns the finding of the doctor that has a code.
func (s *story) findingOf(code string) doctor.Finding {
	s.t.Helper()
	found := doctor.Judge(s.survey(s.Members...), time.Now())
	i := slices.IndexFunc(found, func(f doctor.Finding) bool { return f.Code == code })
	require.GreaterOrEqual(s.t, i, 0, "no finding %s: %v", code, found)
	return found[i]
}

// No client writes through the small member, so it has to notice the limit by itself.
func TestAForgottenCompactionEndsInNoSpace(t *testing.T) {
	little := withLittleMemory(func(m *virtual.Member) bool { return m.Name == "m3" })
	tell(t, little, func(t *testing.T, s *story) {
		k, small := s.at(s.nth(0)), s.nth(2)
		id := s.id(small)
		require.NoError(t, s.growHistory(k, littleIndex*85/100))
		require.Contains(t, s.findingOf("memory").Where, small.Name)

		require.ErrorIs(t, s.growHistory(k, littleIndex/5), rpctypes.ErrNoSpace)
		require.Equal(t, []uint64{id}, s.alarmed())
		s.logged(small, "the index fills the memory")
		f := s.findingOf("alarm-nospace")
		require.Contains(t, f.Where, small.Name)
		require.Contains(t, f.What, "of the memory")
		require.Contains(t, f.Commands[0].String(), "cairn compaction")

		// Neither a restart nor an operator without a compaction gets past the limit.
		small.Crash()
		s.start(small)
		time.Sleep(3 * quota.Calm)
		require.Equal(t, []uint64{id}, s.alarmed())
		s.ok(k.AlarmDisarm(s.ctx, &clientv3.AlarmMember{}))
		time.Sleep(time.Second)
		require.Equal(t, []uint64{id}, s.alarmed())

		s.compactAll(k)
		took := s.await("the alarm ends", func() bool { return len(s.alarmed()) == 0 })
		require.InDelta(t, quota.Calm.Seconds(), took.Seconds(), 2)
		s.ok(s.at(small).Put(s.ctx, "k", "v"))
		s.agree()
	})
}

// An upgrade from a release without the limit looks the same to a member.
func TestAMemberThatStartsWithTooLargeAnIndexStopsNoWrites(t *testing.T) {
	shrunk := false
	quotaBytes := int64(1 << 30)
	features := withOptions(func(c *config.Config) {
		c.QuotaBackendBytes = quotaBytes
		if shrunk {
			c.MemoryLimit = virtual.MemoryLimit
		}
	})
	features.Voters = 1
	tell(t, features, func(t *testing.T, s *story) {
		m := s.Members[0]
		require.NoError(t, s.growHistory(s.k, littleIndex*105/100))
		require.NoError(t, m.Stop())
		shrunk = true
		s.start(m)
		s.logged(m, "the index is too large for the memory")
		require.NoError(t, s.growHistory(s.k, littleIndex/10))
		time.Sleep(quota.Calm)
		require.Empty(t, s.alarmed())
		require.Contains(t, s.findingOf("memory").What, "can run out of memory")

		// A full quota is not the fault of the index.
		restartWithQuota := func(bytes int64) {
			require.NoError(t, m.Stop())
			quotaBytes = bytes
			s.start(m)
		}
		restartWithQuota(smallQuota)
		require.ErrorIs(t, s.growHistory(s.k, littleIndex/10), rpctypes.ErrNoSpace)
		s.await("the alarm", func() bool { return len(s.alarmed()) == 1 })
		restartWithQuota(1 << 30)
		s.ok(s.k.AlarmDisarm(s.ctx, &clientv3.AlarmMember{}))
		time.Sleep(quota.Calm)
		require.Empty(t, s.alarmed())
		s.put("k", "v")
	})
}

func TestNoSpaceDoesNotComeAndGoWithFlushes(t *testing.T) {
	tell(t, withOptions(withSmallQuota), func(t *testing.T, s *story) {
		m := s.nth(0)
		k := s.at(m)
		s.together(8, func(int) {
			for range 10 * smallQuota / largeValue {
				value := randomValue()[:largeValue/5] + strings.Repeat("x", largeValue*4/5)
				_, err := k.Put(s.ctx, "large", value)
				if err != nil {
					if !errors.Is(err, rpctypes.ErrNoSpace) {
						t.Error(err)
					}
					return
				}
				time.Sleep(100 * time.Millisecond) // the members measure meanwhile
			}
		})
		time.Sleep(6 * quota.Calm) // the member flushes meanwhile
		require.Len(t, s.alarmed(), 1)
		require.NotContains(t, s.log(m).String(), "withdrawing the alarm")
		require.InEpsilon(t, smallQuota, s.status(m).DbSizeInUse, 0.1)
	})
}
