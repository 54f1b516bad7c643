//go:build long

package virtual_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
	"github.com/cairn-kv/cairn/test/workload"
)

// piloted returns voters and a spare with autopilot, TLS and passwords. f may change options.
func piloted(voters int, f func(*virtual.Member, *config.Config)) virtual.Features {
	return virtual.Features{Autopilot: true, TLS: true, Passwords: true, Voters: voters,
		Configure: f}
}

// slowly is a load for long scenarios.
var slowly = workload.Config{Think: 500 * time.Millisecond, Timeout: 5 * time.Second}

// awaitVoters waits until these members are ready, and the only ones.
func (s *story) awaitVoters(all ...*virtual.Member) {
	s.t.Helper()
	var names []string
	for _, m := range all {
		names = append(names, m.Name)
		s.await(m.Name+" is ready", func() bool {
			status, _ := m.Get("/readyz")
			return status == http.StatusOK
		})
	}
	k := s.at(all[0])
	s.await(fmt.Sprint("the voters are ", names), func() bool {
		return slices.Equal(names, s.voters(k))
	})
}

// The leader crashes before, between or after the steps of a replacement.
func TestAutopilotReplacesLostDisks(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		require.NoError(t, ignoreCancel(s.Members[3].Stop()))
		l := s.load(slowly)
		s.put("leased", "v", clientv3.WithLease(s.session(s.k, 60).Lease()))
		for i := range 4 {
			s.nth(i).Wipe()
			s.nth(i).Start()
			if i > 0 {
				time.Sleep(time.Duration(2+2*i) * time.Second)
				leader := s.Leader()
				leader.Crash()
				leader.Start()
			}
			s.awaitVoters(s.Members[:3]...)
		}
		s.finish(l)
		require.Equal(t, 1, s.count("leased"))
	})
}

// ignoreCancel drops the error of a member that is stopped before it serves.
func ignoreCancel(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func TestEmptyMembersWaitForARecovery(t *testing.T) {
	force := false
	tell(t, piloted(3, func(_ *virtual.Member, c *config.Config) {
		c.ForceNewCluster = force
	}), func(t *testing.T, s *story) {
		require.NoError(t, ignoreCancel(s.Members[3].Stop()))
		s.put("first", "1")
		s.agree()
		a, b, last := s.nth(0), s.nth(1), s.nth(2)
		require.NoError(t, last.Stop())
		a.Wipe()
		b.Wipe()
		a.Start()
		b.Start()
		s.logged(a, "it cannot ask "+last.PeerURL())
		time.Sleep(time.Minute)
		require.False(t, a.Serves() || b.Serves(), "two empty members have founded a cluster")
		last.Start()
		s.logged(a, "autopilot does nothing without a majority")
		require.NoError(t, ignoreCancel(last.Stop()))
		force = true
		last.Start()
		s.awaitVoters(a, b, last)
		require.Len(t, s.get(s.at(a), "first").Kvs, 1)
		s.agree()
	})
}

func TestASpareReplacesAMachineInItsZone(t *testing.T) {
	zones := map[string]string{"m1": "a", "m2": "b", "m3": "c", "m4": "a", "m5": "c"}
	tell(t, piloted(3, func(m *virtual.Member, c *config.Config) {
		c.Autopilot.Zone = zones[m.Name]
	}), func(t *testing.T, s *story) {
		gone, misplaced, spare := s.nth(2), s.Members[3], s.Add()
		spare.Start()
		s.await("the leader counts the spares", func() bool {
			_, metrics := s.Leader().Get("/metrics")
			return strings.Contains(metrics, "cairn_autopilot_spares 2")
		})
		l := s.load(slowly)
		gone.Unplug()
		s.logged(misplaced, "zone a would get a majority")
		s.awaitVoters(s.nth(0), s.nth(1), spare)
		s.Repair()
		_ = s.ended(gone) // the next start shows why
		gone.Start()
		require.ErrorContains(t, s.ended(gone), "move the files in ")
		gone.Wipe()
		gone.Start()
		s.logged(gone, "it is a spare")
		s.finish(l)
	})
}

func TestASpareLetsAVoterReturn(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		voters, spare, late := s.Members[:3], s.Members[3], s.Followers()[0]
		l := s.load(slowly)
		late.Crash()
		s.logged(spare, "it replaces "+late.Name)
		s.start(late)
		s.awaitVoters(voters...)

		for _, m := range voters { // an outage of all is no silence of one
			m.Crash()
		}
		time.Sleep(virtual.ReplaceAfter + time.Second)
		s.start(s.others(late, spare)...)
		time.Sleep(virtual.ReplaceAfter / 2)
		s.start(late)
		s.awaitVoters(voters...)
		require.NotContains(t, s.log(spare).String(), "starting local member")

		late.Crash()
		s.logged(spare, "starting local member")
		spare.Unplug() // before it is promoted
		s.start(late)
		require.Equal(t, []string{"m1", "m2", "m3", "m4 learns"}, s.voters(s.at(late)))
		s.Repair()
		s.awaitVoters(voters...)
		_ = s.ended(spare) // it was removed
		s.finish(l)
	})
}

// A cluster grows from one member. A watch that begins at a learner goes on, and the first member
// hands over, because its priority is low.
func TestAutopilotGrowsFromASmallMember(t *testing.T) {
	f := piloted(1, func(m *virtual.Member, c *config.Config) {
		if c.Autopilot.ClusterSize = 3; m.Name == "m1" {
			c.Autopilot.LeaderPriority = -1
		}
	})
	f.Passwords = false // a learner takes no login
	tell(t, f, func(t *testing.T, s *story) {
		s.put("first", "1")
		learner := s.Members[1]
		require.NoError(t, learner.Await())
		status, err := s.Cairn(learner.URL()).Status(s.ctx, learner.URL()) // etcd's client waits
		require.NoError(t, err)
		require.True(t, status.IsLearner)
		response := <-s.at(learner).Watch(s.ctx, "first", clientv3.WithRev(1))
		require.NoError(t, response.Err())
		require.Len(t, response.Events, 1)
		s.Add().Start()
		s.awaitVoters(s.Members...)
		s.await("a larger member leads", func() bool { return s.Leader() != s.Members[0] })
	})
}

func TestAVoterKeepsItsPlaceWhileAnyMemberReachesIt(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		leader, sick, spare := s.Leader(), s.Followers()[0], s.Members[3]
		s.logged(spare, "it is a spare")
		s.Cut(func(a, b *virtual.Member) bool {
			return (a == leader && b == sick) || (a == sick && b == leader)
		})
		time.Sleep(3 * virtual.ReplaceAfter)
		require.NotContains(t, s.log(spare).String(), "starting local member")

		sick.Isolate()
		s.logged(spare, "ready to serve")
	})
}
