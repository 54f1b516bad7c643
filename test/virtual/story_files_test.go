//go:build long

package virtual_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/misread"
	"github.com/cairn-kv/cairn/test/virtual"
)

func checkingOften(voters int) virtual.Features {
	f := withOptions(func(cfg *config.Config) { cfg.CorruptCheckTime = 10 * time.Second })
	f.Voters = voters
	return f
}

// putAndCache returns when a key is in a table, and a deep check has brought that into the cache.
func (s *story) putAndCache() {
	s.put(misread.Key, "right")
	time.Sleep(45 * time.Second)
}

func TestADeepCheckFindsADamagedFileBehindTheCache(t *testing.T) {
	for _, file := range []string{"db/*.sst", "db/MANIFEST-*", "db/OPTIONS-*"} {
		tell(t, checkingOften(3), func(t *testing.T, s *story) {
			s.putAndCache()
			k, odd := s.at(s.Leader()), s.Followers()[0]
			id := s.id(odd)
			odd.DamageFile(file)
			time.Sleep(15 * time.Second)
			require.Equal(t, []uint64{id}, corruptMembers(t, k), file)

			heal(t, s.at(odd))
			require.NoError(t, odd.Stop())
			s.start(odd)
			time.Sleep(15 * time.Second)
			require.Empty(t, corruptMembers(t, k), file)
		})
	}
}

func TestAHashOfAClientFindsADamagedFile(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		m := s.Members[0]
		maintenance := pb.NewMaintenanceClient(s.Conn(m.URL()))
		s.putAndCache()
		s.ok(maintenance.Hash(s.ctx, &pb.HashRequest{}))
		s.ok(maintenance.HashKV(s.ctx, &pb.HashKVRequest{}))

		m.DamageFile("db/*.sst")
		_, err := maintenance.HashKV(s.ctx, &pb.HashKVRequest{})
		require.Equal(t, codes.DataLoss, status.Code(err), err)
		_, err = maintenance.Hash(s.ctx, &pb.HashRequest{})
		require.Equal(t, codes.DataLoss, status.Code(err), err)
		s.logged(m, "do not stop this member")
	})
}

func TestAMemberReplacesADamagedLog(t *testing.T) {
	for _, voters := range []int{1, 3} {
		tell(t, checkingOften(voters), func(t *testing.T, s *story) {
			s.putAndCache()
			for _, m := range s.Members {
				m.DamageFile("wal/*.wal")
			}
			for _, m := range s.Members {
				s.logged(m, "the damaged part of the log is replaced")
			}
			require.Empty(t, corruptMembers(t, s.k))
			s.put("later", "value")

			for _, m := range s.Members {
				m.Crash()
			}
			s.start(s.Members...)
			require.Equal(t, 2, s.count(""))
		})
	}
}

func TestRestartsDoNotPutTheDeepCheckOff(t *testing.T) {
	f := withOptions(func(cfg *config.Config) {
		cfg.HeartbeatInterval, cfg.ElectionTimeout = time.Second, 5*time.Second
	})
	f.Voters = 1
	tell(t, f, func(t *testing.T, s *story) {
		m := s.Members[0]
		s.putAndCache()
		for range 2 {
			time.Sleep(20 * time.Minute)
			m.Crash()
			s.start(m)
		}
		m.DamageFile("db/OPTIONS-*")
		time.Sleep(10 * time.Minute)
		require.False(t, refuses(m), "a start alone is no reason to read all files")
		time.Sleep(5 * time.Minute)
		require.True(t, refuses(m))
	})
}
