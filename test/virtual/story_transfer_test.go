//go:build long

package virtual_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/virtual"
)

// slowTransfers has links on which a snapshot of some megabytes takes a while.
var slowTransfers = virtual.Features{
	Distance:  20 * time.Millisecond,
	Configure: func(_ *virtual.Member, c *config.Config) { c.SnapshotCatchupEntries = 50 },
}

// outrunLog writes so many entries that a member trims its log.
func (s *story) outrunLog(at *virtual.Member) {
	k := s.at(at)
	s.together(100, func(i int) {
		for range 12 {
			s.ok(k.Put(s.ctx, fmt.Sprint("small/", i), ""))
		}
	})
}

// beginTransfer returns when a follower has the first part of a snapshot.
func (s *story) beginTransfer() (leader, behind *virtual.Member) {
	leader, behind = s.Leader(), s.Followers()[0]
	behind.Crash()
	time.Sleep(aReconnect)

	k := s.at(leader)
	for i := range 50 {
		s.ok(k.Put(s.ctx, fmt.Sprint("large/", i), randomValue()))
	}
	s.outrunLog(leader)
	behind.Start()
	testtime.Within(s.t, time.Minute, "a part of the snapshot", behind.HasPartialDatabase)
	return leader, behind
}

func TestOneSnapshotIsEnoughBesideManyWrites(t *testing.T) {
	tell(t, slowTransfers, func(t *testing.T, s *story) {
		leader, behind := s.beginTransfer()
		behind.SlowDatabase(virtual.Hang)
		s.outrunLog(leader)
		require.NotContains(t, s.log(behind).String(), "installed a snapshot")

		s.Repair()
		require.NoError(t, behind.Await())
		s.agree()
		require.Equal(t, 1, strings.Count(s.log(behind).String(), "installed a snapshot"))
	})
}

func TestAnInterruptedTransferBeginsAnew(t *testing.T) {
	for name, interrupt := range map[string]func(s *story, leader, behind *virtual.Member){
		"the leader crashes": func(s *story, leader, _ *virtual.Member) {
			leader.Crash()
			s.start(leader)
		},
		"the receiver restarts": func(s *story, _, behind *virtual.Member) {
			require.NoError(s.t, ignoreCancel(behind.Stop()))
			behind.Start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			tell(t, slowTransfers, func(t *testing.T, s *story) {
				leader, behind := s.beginTransfer()
				behind.Isolate()
				k := s.at(leader)
				deleted, err := k.Delete(s.ctx, "large/0")
				require.NoError(t, err)
				s.ok(k.Compact(s.ctx, deleted.Header.Revision, clientv3.WithCompactPhysical()))
				s.ok(k.Put(s.ctx, "later", "")) // members agree only above a compacted revision
				require.True(t, behind.HasPartialDatabase())

				interrupt(s, leader, behind)
				require.NotContains(t, s.log(behind).String(), "installed a snapshot")
				s.Repair()
				s.logged(behind, "installed a snapshot")
				require.NoError(t, behind.Await())
				s.agree()
				require.False(t, behind.HasPartialDatabase())
			})
		})
	}
}
