//go:build long

package sim

import (
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/replica"
)

var flagAutopilot = flag.Int("sim.autopilot", 10, "how many seeds to run with autopilot")

func TestAutopilotSeeds(t *testing.T) {
	total, runs, failed := map[string]int{}, 0, 0
	for i := range *flagAutopilot {
		if !inShard(i) {
			continue
		}
		runs++
		counts, err := RunAutopilot(seeded(t, Options{Seed: *flagSeed + uint64(i)}))
		if err != nil {
			t.Error(err)
			failed++
			require.Less(t, failed, 10, "too many seeds fail")
		}
		for what, n := range counts {
			total[what] += n
		}
	}
	t.Log(total)
	if runs >= 100 {
		require.Len(t, total, 9, "a kind of step has never happened")
	}
}

// prioritized returns three voters whose leader has the priority -1. The others have 0 and 1.
func prioritized(t *testing.T) (s *system, usual, preferred *member) {
	p := faultlessPlan(3)
	p.link = quality{minDelay: 20 * time.Millisecond, maxDelay: 40 * time.Millisecond}
	p.priorities = []int{-1, 0, 1}
	s = scenario(t, 1, p)
	require.NoError(t, s.leader().moveLeader(s.members[0].id.ID))
	s.run(time.Second)
	require.Equal(t, 0, s.leader().n)
	for _, m := range s.members[1:] { // so that it forgets that it has led
		m.kill()
		s.run(10 * time.Second)
	}
	return s, s.members[1], s.members[2]
}

func TestTheHighestPriorityLeads(t *testing.T) {
	s, usual, preferred := prioritized(t)
	leads := func() bool { return s.leader() == preferred }
	require.True(t, s.until(70*time.Second, leads))
	require.False(t, s.until(time.Minute, func() bool { return !leads() }))
	for _, pause := range []time.Duration{10 * time.Minute, 20 * time.Minute} {
		preferred.replica.MoveLeader(preferred.ticket(func(replica.Answer) {}), 0)
		s.run(time.Second)
		require.Equal(t, usual.n, s.leader().n, "the successor among equal logs")
		require.False(t, s.until(pause-5*time.Second, leads))
		require.True(t, s.until(15*time.Second, leads))
		s.run(5 * time.Second)
	}
}

func TestAFailingMemberDoesNotGetTheLeadership(t *testing.T) {
	s, usual, preferred := prioritized(t)
	faults := []func(){preferred.kill, func() { preferred.pause(2 * time.Second) }, func() {
		s.cut("its site", 2*time.Second, func(a, b *member) bool {
			return a == preferred || b == preferred
		})
	}}
	for i := range 15 {
		faults[i/5]()
		require.False(t, s.until(20*time.Second, func() bool { return s.leader() == preferred }))
	}
	require.Equal(t, usual.n, s.leader().n)
}
