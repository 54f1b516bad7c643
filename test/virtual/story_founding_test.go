//go:build long

package virtual_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// emptied starts members on empty disks, all at the same time.
func (s *story) emptied(members ...*virtual.Member) {
	for _, m := range members {
		m.Wipe()
	}
	for _, m := range members {
		m.Start()
	}
}

// waitFor checks that members keep waiting for a reason, and that they name the restore.
func (s *story) waitFor(reason string, members ...*virtual.Member) {
	s.t.Helper()
	time.Sleep(30 * time.Second)
	for _, m := range members {
		_, page := m.Get("/readyz")
		require.Contains(s.t, page, reason, m.Name)
		require.Contains(s.t, page, "cairn restore", m.Name)
	}
}

func TestThePermissionToFoundEnds(t *testing.T) {
	var until time.Time
	tell(t, piloted(3, func(_ *virtual.Member, c *config.Config) {
		if until.IsZero() {
			until = time.Now().Add(10 * time.Second)
		}
		c.Autopilot.FoundUntil = until
	}), func(t *testing.T, s *story) {
		s.Members[3].Crash()
		s.put("first", "1")
		time.Sleep(time.Until(until))
		s.emptied(s.nth(0))
		s.awaitVoters(s.Members[:3]...)
		s.emptied(s.Members[:3]...)
		s.waitFor("its permission has ended", s.Members[:3]...)
	})
}

func TestNobodyFoundsWhileASpareKnowsTheCluster(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		voters, spare := s.Members[:3], s.Members[3]
		s.logged(spare, "it is a spare")
		s.emptied(voters...)
		s.waitFor("m4 at "+spare.PeerURL()+" has seen the cluster", voters...)
		spare.Crash()
		s.waitFor("has seen the cluster", voters...)
		s.emptied(spare)
		require.NoError(t, voters[0].Await())
	})
}

func TestNobodyFoundsWhileTheArchiveHasTheCluster(t *testing.T) {
	f := piloted(3, nil)
	f.Archive = true
	tell(t, f, func(t *testing.T, s *story) {
		s.Members[3].Crash()
		s.await("the archive has a base", func() bool {
			done, _ := filepath.Glob(s.ArchiveURL + "/*/base/*/done")
			return len(done) > 0
		})
		s.emptied(s.Members[:3]...)
		s.waitFor("the archive has a cluster", s.Members[:3]...)
	})
}

func TestNobodyFoundsWhileTheArchiveCannotBeRead(t *testing.T) {
	f := piloted(1, nil)
	f.Archive = true
	tell(t, f, func(t *testing.T, s *story) {
		for _, m := range s.Members {
			m.Wipe()
		}
		require.NoError(t, os.RemoveAll(s.ArchiveURL))
		require.NoError(t, os.Symlink(s.ArchiveURL, s.ArchiveURL)) // also root cannot read a loop
		s.nth(0).Start()
		s.waitFor("cannot read the archive", s.nth(0))
		require.NoError(t, os.Remove(s.ArchiveURL))
		require.NoError(t, s.nth(0).Await())
	})
}

// The survivor is in no list, and its own list has only one of the members that it removes.
func TestAForcedMemberCallsThoseThatItHasRemoved(t *testing.T) {
	var forced *virtual.Member
	tell(t, piloted(3, func(m *virtual.Member, c *config.Config) {
		if c.ForceNewCluster = m == forced; m.Name == "m4" {
			c.Autopilot.ClusterSize = 3
			c.InitialCluster, _, _ = strings.Cut(c.InitialCluster, ",")
		}
	}), func(t *testing.T, s *story) {
		s.put("first", "1")
		m1, m2, m3, m4 := s.Members[0], s.Members[1], s.Members[2], s.Members[3]
		s.logged(m4, "it is a spare")
		m1.Wipe()
		s.awaitVoters(m2, m3, m4)
		m2.Wipe()
		m3.Wipe()
		for _, forced = range []*virtual.Member{m4, nil} { // the restart must not forget them
			require.NoError(t, m4.Stop())
			s.start(m4)
		}
		s.emptied(m2, m3)
		s.awaitVoters(m2, m3, m4)
		require.Len(t, s.get(s.at(m2), "first").Kvs, 1)
	})
}

// Each listed member was replaced, so raft calls none of their addresses.
func TestNobodyFoundsBesideTheSuccessorsOfTheList(t *testing.T) {
	tell(t, piloted(1, func(m *virtual.Member, c *config.Config) {
		if m.Name != "m1" {
			c.Autopilot.ClusterSize = 2
		}
	}), func(t *testing.T, s *story) {
		m1, m2 := s.Members[0], s.Members[1]
		s.awaitVoters(m1, m2)
		id, k := s.id(m1), s.at(m2)
		s.await("m1 is removed", func() bool {
			_, _ = k.MemberRemove(s.within(5*time.Second), id) // the next line has the result
			return len(s.voters(k)) == 1
		})
		s.emptied(m1)
		time.Sleep(30 * time.Second)
		require.Contains(t, s.log(m1).String(), "it is a spare")
	})
}

func TestARebuildUnderANewTokenWaitsForItsMajority(t *testing.T) {
	token := "old"
	tell(t, withOptions(func(c *config.Config) {
		c.InitialClusterToken, c.InitialClusterState = token, config.ClusterNew
	}), func(t *testing.T, s *story) {
		s.put("first", "1")
		s.agree()
		s.emptied(s.nth(0))
		require.ErrorContains(t, s.ended(s.nth(0)), "has already been bootstrapped")
		token = "new"
		s.emptied(s.nth(0))
		time.Sleep(20 * time.Second)
		ended, why := s.nth(0).Ended()
		require.False(t, ended || s.nth(0).Serves(), "%v", why)
		for i := 1; i < 3; i++ {
			s.emptied(s.nth(i))
			require.NoError(t, s.nth(i).Await())
		}
		s.awaitVoters(s.Members...)
		require.Empty(t, s.get(s.at(s.nth(0)), "first").Kvs)
	})
}

// "member add" prints no token. So the leader, or the member that loses its disk, may lack it.
func TestAutopilotNeedsTheTokenOnlyOnce(t *testing.T) {
	tell(t, piloted(3, func(m *virtual.Member, c *config.Config) {
		if c.InitialClusterToken = "mine"; m.Name == "m5" {
			c.InitialClusterToken = config.Default().InitialClusterToken
			c.InitialCluster += ",m5=" + m.PeerURL()
			c.InitialClusterState, c.Autopilot.LeaderPriority = config.ClusterExisting, 1
		}
	}), func(t *testing.T, s *story) {
		s.Members[3].Crash()
		added := s.Add()
		voters := []*virtual.Member{s.nth(0), s.nth(1), s.nth(2), added}
		s.await("the member is announced", func() bool {
			_, err := s.k.MemberAdd(s.ctx, []string{added.PeerURL()})
			return err == nil
		})
		added.Start()
		s.awaitVoters(voters...)
		s.await("it leads", added.Leads)
		for _, m := range []*virtual.Member{s.nth(0), added} {
			s.emptied(m)
			s.awaitVoters(voters...)
		}
	})
}
