//go:build long

package virtual_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// recover runs "cairn recover --yes" as soon as the survivor has noticed its loss.
func (s *story) recover(survivor *virtual.Member) (output string) {
	s.t.Helper()
	s.await(survivor.Name+" recovers", func() bool {
		var err error
		output, err = survivor.Recover(survivor)
		return err == nil
	})
	return output
}

// cutOff is Isolate, but a command on the machine still reaches its member.
func (s *story) cutOff(m *virtual.Member) {
	s.Cut(func(from, to *virtual.Member) bool { return (from == m) != (to == m) })
}

func TestNoRecoveryBesideAQuorumThatAnybodyReaches(t *testing.T) {
	f := piloted(5, nil)
	f.TLS = false // or the members would check the address of the command
	tell(t, f, func(t *testing.T, s *story) {
		s.Members[5].Crash()
		cut, neighbour := s.Followers()[0], s.Followers()[1]
		refuses := func(on *virtual.Member) {
			t.Helper()
			time.Sleep(10 * time.Second)
			_, err := cut.Recover(on)
			require.ErrorContains(t, err, "still works with a quorum")
		}
		s.Cut(func(from, to *virtual.Member) bool {
			return (from == cut || to == cut) && from != to && from != neighbour && to != neighbour
		})
		refuses(cut)
		s.cutOff(cut)
		refuses(nil) // as the job of the chart
		s.Repair()
		s.awaitVoters(s.Members[:5]...)
	})
}

func TestNoRecoveryIfTheQuorumReturnsDuringTheRestart(t *testing.T) {
	var survivor *virtual.Member
	tell(t, piloted(3, func(m *virtual.Member, c *config.Config) {
		c.SetEnv(config.Env{Recovering: m == survivor})
	}), func(t *testing.T, s *story) {
		s.Members[3].Crash()
		survivor = s.Followers()[0]
		require.NoError(t, survivor.Stop())
		s.start(survivor)
		require.Len(t, s.voters(s.at(survivor)), 3)
		require.Contains(t, s.log(survivor).String(), "starting without a recovery")
	})
}

// onLine is a log that calls do before each message with a text.
type onLine struct {
	slog.Handler
	text string
	do   func()
}

func (l onLine) Handle(ctx context.Context, r slog.Record) error {
	if strings.Contains(r.Message, l.text) {
		l.do()
	}
	return l.Handler.Handle(ctx, r)
}

func TestRecoverEndsWhenTheQuorumReturns(t *testing.T) {
	var repair func()
	tell(t, piloted(3, func(_ *virtual.Member, c *config.Config) {
		c.Logger = slog.New(onLine{c.Logger.Handler(), "restarting as the", func() { repair() }})
	}), func(t *testing.T, s *story) {
		repair = s.Repair
		s.Members[3].Crash()
		cut := s.nth(0)
		s.cutOff(cut)
		time.Sleep(10 * time.Second)
		began := time.Now()
		out, err := cut.Recover(cut)
		require.ErrorContains(t, err, "the quorum has returned")
		require.Less(t, time.Since(began), time.Minute)
		require.Contains(t, out, "Waiting until m1 has restarted")
		s.awaitVoters(s.Members[:3]...)
	})
}

func TestRecoverSaysWhatItWaitsFor(t *testing.T) {
	var stall func()
	f := piloted(3, func(_ *virtual.Member, c *config.Config) {
		c.Logger = slog.New(onLine{c.Logger.Handler(), "forcing a new", func() { stall() }})
	})
	tell(t, f, func(t *testing.T, s *story) {
		stall = func() { time.Sleep(time.Minute) }
		for _, m := range s.Members[1:] {
			m.Crash()
		}
		require.Contains(t, s.recover(s.nth(0)), "Still waiting: m1 does not respond")
	})
}

// Nobody can know of the others. The command says so, and neither side loses its data later.
func TestARecoveryBehindABrokenNetworkDestroysNothing(t *testing.T) {
	tell(t, piloted(3, nil), func(t *testing.T, s *story) {
		s.Members[3].Crash()
		cut := s.nth(0)
		s.cutOff(cut)
		require.Contains(t, s.recover(cut), "whether these members have stopped: m2, m3")
		minority, majority := s.at(cut), s.at(s.nth(1), s.nth(2))
		s.ok(minority.Put(s.ctx, "side", "minority"))
		s.ok(majority.Put(s.ctx, "side", "majority"))
		s.Repair()
		for _, m := range s.Members[1:3] { // as in etcd, they learn that they were removed
			require.NoError(t, s.ended(m))
		}
		require.Equal(t, "minority", string(s.get(minority, "side").Kvs[0].Value))
		s.nth(1).Start()
		require.ErrorContains(t, s.ended(s.nth(1)), "only copy")
		cut.Wipe()
		for _, m := range s.Members[1:3] {
			m.Start()
			require.ErrorContains(t, s.ended(m), "permanently removed")
			m.DeleteRemoval()
		}
		s.start(s.Members[1:3]...)
		require.Equal(t, "majority", string(s.get(s.at(s.nth(1)), "side").Kvs[0].Value))
	})
}

// twoSurvivors leaves two of five voters. It returns first the one that may recover.
func (s *story) twoSurvivors() (chosen, other *virtual.Member) {
	for _, m := range s.Members[2:] {
		m.Crash()
	}
	chosen, other = s.nth(0), s.nth(1)
	s.await("one survivor names the other", func() bool {
		chosen, other = other, chosen
		return strings.Contains(other.PlanRecovery().Error(), "Run the command there")
	})
	return chosen, other
}

func TestOnlyOneOfTwoSurvivorsRecovers(t *testing.T) {
	tell(t, piloted(5, nil), func(t *testing.T, s *story) {
		s.twoSurvivors()
		var outs [2]string
		s.together(2, func(i int) { outs[i], _ = s.nth(i).Recover(s.nth(i)) })
		require.Equal(t, 1, strings.Count(outs[0]+outs[1], "leads the cluster"), outs)
	})
}

// The first survivor does not answer while it restarts. The second one must not take it for lost.
func TestASurvivorRemembersThatAnotherOneHasRecovered(t *testing.T) {
	var silence func()
	tell(t, piloted(5, func(_ *virtual.Member, c *config.Config) {
		c.Logger = slog.New(onLine{c.Logger.Handler(), "forcing a new", func() { silence() }})
	}), func(t *testing.T, s *story) {
		chosen, other := s.twoSurvivors()
		silence = func() { s.cutOff(chosen) } // or it would tell the other one of its removal
		s.recover(chosen)
		chosen.Crash()
		_, err := other.Recover(other)
		require.ErrorContains(t, err, "another survivor has begun")
	})
}
