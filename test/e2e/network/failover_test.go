//go:build e2e && linux

package network

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// configurations lists the settings for which failovers are measured.
var configurations = []struct {
	name     string
	election time.Duration
	flags    []string
}{
	{"defaults", electionTimeout, nil},
	{"100/500", 500 * time.Millisecond, quick},
}

// A killed leader is replaced at once, because the others notice its closed connections. Their
// election timeout is longer than this test waits.
func TestLeaderIsKilled(t *testing.T) {
	parallel(t)
	s := newScene(t)
	s.UseLongTimeouts()
	s.ready()
	s.load = startLoad(s, among)
	rounds := 6
	if *long {
		rounds = 20
	}
	var took []time.Duration
	for range rounds {
		s.load.goesOn()
		lead := s.Leader()
		killed := time.Now()
		lead.Kill()
		s.resumed(s.Others(lead)...)
		took = append(took, time.Since(killed))
		s.load.goesOn()
		lead.Start()
		s.ready()
	}
	measured(t, "leader killed: writes resume", 500*time.Millisecond, took...)
	s.end()
}

// If the leader's machine disappears without closing its connections, the others notice it after
// the election timeout at the latest.
func TestLeadersMachineGoes(t *testing.T) {
	parallel(t)
	for _, c := range configurations {
		t.Run(c.name, func(t *testing.T) {
			parallel(t)
			s := newScene(t, c.flags...)
			s.load = startLoad(s, among)
			rounds := 3
			if *long {
				rounds = 20
			}
			var took []time.Duration
			for range rounds {
				s.load.goesOn()
				lead := s.Leader()
				others := s.Others(lead)
				gone := time.Now()
				s.lab.unplug(lead)
				s.resumed(others...)
				took = append(took, time.Since(gone))
				lead.Kill()
				s.lab.plug(lead)
				lead.Start()
				s.ready()
			}
			measured(t, "leader's machine gone, "+c.name+": writes resume", 2*c.election+
				500*time.Millisecond, took...)
			s.end()
		})
	}
}

// A process that was stopped and continued does not notice the time in between. It must not answer
// from its old state.
func TestLeaderIsStopped(t *testing.T) {
	parallel(t)
	s := newScene(t)
	s.load = startLoad(s, among)
	s.load.goesOn()
	lead := s.Leader()
	others := s.Others(lead)
	s.stop(lead)
	measured(t, "leader stopped: writes resume", 2*electionTimeout+500*time.Millisecond, s.resumed(others...))
	s.load.goesOn(others...)
	lead.Signal(syscall.SIGCONT)
	measured(t, "leader stopped and going on: it gives up", giveUp, s.gaveUp(lead))
	measured(t, "leader stopped and going on: writes through it", reconnect, s.resumed(lead))
	s.end()
}

// On a busy machine, members are patient. So this test needs a quiet one.
func TestASilentLeaderIsReplacedEarly(t *testing.T) {
	if !*strict {
		t.Skip("it runs with -strict")
	}
	s := newScene(t)
	time.Sleep(6 * time.Second) // the members measure the delays
	lead := s.Leader()
	s.lab.unplug(lead)
	measured(t, "silent leader: writes resume", 700*time.Millisecond, s.resumed(s.Others(lead)...))
	require.EqualValues(t, 2, s.logged("the leader is silent"))
	s.end()
}

func TestFollowerIsStopped(t *testing.T) {
	s := newScene(t, steady)
	s.load = startLoad(s, among)
	s.load.goesOn()
	lead := s.Leader()
	stopped := s.Others(lead)[0]
	from := s.now()
	s.stop(stopped)
	time.Sleep(3 * electionTimeout) // the length of the fault
	s.load.goesOn(s.Others(stopped)...)
	stopped.Signal(syscall.SIGCONT)
	measured(t, "follower stopped and going on: writes through it", reconnect, s.resumed(stopped))
	s.load.goesOn()
	measured(t, "follower stopped: longest gap in the others' writes", 500*time.Millisecond,
		s.load.gap(from, s.now(), s.Others(stopped)...))
	require.Equal(t, lead, s.Leader(), "the leader has changed")
	s.end()
}

// A rolling restart fails no call of clients that know all members.
func TestRollingRestart(t *testing.T) {
	s := newScene(t)
	s.load = startLoad(s, crowd{free: 8, patient: true})
	from := s.now()
	rounds := 2
	if *long {
		rounds = 10
	}
	for range rounds {
		for _, m := range s.Members {
			s.load.goesOn()
			m.Stop()
			s.load.goesOn()
			m.Start()
			require.Eventually(t, func() bool {
				st := s.Status(m)
				return st != nil && st.Leader != 0
			}, patience, 20*time.Millisecond)
		}
	}
	measured(t, "rolling restart: longest gap in writes", 0, s.load.gap(from, s.now()))
	s.end()
	require.Empty(t, s.load.failed)
}

// If the network loses and delays packets, requests take longer, but nothing else goes wrong.
func TestNetworkIsBad(t *testing.T) {
	parallel(t)
	for name, how := range map[string]badLink{
		"delay": {delay: 40 * time.Millisecond, jitter: 20 * time.Millisecond},
		"loss":  {delay: 10 * time.Millisecond, loss: 0.06},
	} {
		t.Run(name, func(t *testing.T) {
			parallel(t)
			s := newScene(t)
			s.lab.degrade(s.Members, how)
			s.load = startLoad(s, among)
			from := s.now()
			for range 5 {
				s.load.goesOn()
			}
			lead := s.Leader()
			killed := time.Now()
			lead.Kill()
			s.resumed(s.Others(lead)...)
			measured(t, "leader killed on a bad network: writes resume", 2*electionTimeout+500*time.Millisecond,
				time.Since(killed))
			s.load.goesOn()
			measured(t, "bad network: longest gap in writes", 0, s.load.gap(from, s.now()))
			s.end()
		})
	}
}
