//go:build long

package virtual_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/test/virtual"
)

// remove takes a voter out as "member remove" does, or as "member shrink" and "cluster remove" do.
func (s *story) remove(m, at *virtual.Member, forGood bool) {
	s.t.Helper()
	id, k := s.id(m), s.at(at)
	defer func() { _ = k.Close() }()
	voters := len(s.voters(k))
	s.await(m.Name+" is removed", func() bool {
		ctx := s.within(5 * time.Second)
		if forGood {
			ctx = metadata.AppendToOutgoingContext(ctx, "cairn-for-good", "true")
		}
		_, _ = k.MemberRemove(ctx, id) // the next line has the result
		return len(s.voters(k)) < voters
	})
}

// The lists have 3, 3, 3, 4 and 5 members, as after two additions.
func TestTheClusterKnowsItsSize(t *testing.T) {
	var fourth string
	tell(t, piloted(3, func(m *virtual.Member, c *config.Config) {
		switch m.Name {
		case "m4":
			fourth = ",m4=" + m.PeerURL()
			c.InitialCluster += fourth
		case "m5":
			c.InitialCluster += fourth + ",m5=" + m.PeerURL()
		}
	}), func(t *testing.T, s *story) {
		s.awaitVoters(s.Members...)
		s.Add().Start()
		all := s.Members
		s.awaitVoters(all...)

		s.emptied(all[1:]...)
		s.recover(all[0])
		s.awaitVoters(all...)

		for _, m := range all[3:] {
			s.remove(m, all[0], true)
		}
		time.Sleep(30 * time.Second)
		s.awaitVoters(all[:3]...)
		// They return in order. After m5, the cluster would have the four voters that m4 asks for.
		s.emptied(all[3])
		s.awaitVoters(all[:4]...)
		s.emptied(all[4])
		s.awaitVoters(all...)
	})
}

func TestASpareKeepsTheFailureToleranceAfterARemoval(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		m1, m2, m3, m4 := s.Members[0], s.Members[1], s.Members[2], s.Members[3]
		s.remove(m3, m1, false) // as in release 0.4.0
		s.awaitVoters(m1, m2, m4)
		s.emptied(m3)
		s.logged(m3, "it is a spare")
		s.remove(m2, m1, true)
		s.awaitVoters(m1, m3, m4)

		s.remove(m3, m1, true)
		s.remove(m4, m1, true)
		s.emptied(m4) // a spare does not undo a shrink
		time.Sleep(30 * time.Second)
		s.awaitVoters(m1)
	})
}

// Members of "member add" have no token. Only the cluster remembers it when its last founder has
// lost its disk.
func TestTheClusterKnowsItsToken(t *testing.T) {
	founded := false
	tell(t, piloted(3, func(m *virtual.Member, c *config.Config) {
		if !founded || m.Name == "m1" {
			c.InitialClusterToken = "mine"
		}
	}), func(t *testing.T, s *story) {
		s.Members[3].Crash()
		time.Sleep(2 * time.Second)
		founded = true
		for _, m := range s.Members[1:3] {
			m.Crash()
			s.start(m)
		}
		s.emptied(s.nth(0))
		s.awaitVoters(s.Members[:3]...)
	})
}

func TestTheDoctorSaysThatAClusterIsBelowItsSize(t *testing.T) {
	f := piloted(3, nil)
	f.Passwords = false
	tell(t, f, func(t *testing.T, s *story) {
		all := s.Members[:3]
		findings := func(running ...*virtual.Member) (text string) {
			var visits []survey.Visit
			for _, m := range running {
				visits = append(visits, survey.Visit{Endpoint: m.URL(), Report: reportOf(t, m)})
			}
			for _, f := range doctor.Judge(visits, time.Now()) {
				text += f.Code + ": " + f.What + ": " + f.Advice + "\n"
			}
			return text
		}
		time.Sleep(10 * time.Second)
		require.NotContains(t, findings(all...), "below-size")
		for _, m := range s.Members[1:] {
			m.Crash()
		}
		s.recover(all[0])
		require.Regexp(t, "below-size: .*1 of its 3 .* empty data director", findings(all[0]))

		s.emptied(all[1]) // as the advice says
		s.awaitVoters(all[:2]...)
		require.Regexp(t, "below-size: .*2 of its 3 ", findings(all[:2]...))
		require.NotContains(t, findings(all[:2]...), "two-voters")
		s.emptied(all[2])
		s.awaitVoters(all...)
		require.NotContains(t, findings(all...), "below-size")

		s.remove(all[2], all[0], true)
		s.awaitVoters(all[:2]...)
		require.NotContains(t, findings(all[:2]...), "below-size")
	})
}

func TestTheDoctorMissesASpareThatHasStopped(t *testing.T) {
	f := piloted(3, nil)
	f.Passwords = false
	tell(t, f, func(t *testing.T, s *story) {
		missed := func() bool {
			_, report := s.Leader().Get("/cairn/report")
			return strings.Contains(report, `"silentSpares":["m4"]`)
		}
		spare := s.Members[3]
		s.logged(spare, "it is a spare")
		spare.Crash()
		s.await("the spare is missed", missed)
		spare.Start()
		s.await("the spare is back", func() bool { return !missed() })
		s.nth(0).Crash()
		s.awaitVoters(s.Members[1:]...)
		time.Sleep(20 * time.Second)
		require.False(t, missed())
	})
}
