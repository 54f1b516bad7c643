//go:build e2e && linux

package network

import (
	"syscall"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/test/process"
)

// If the leader's machine disappears without closing its connections, the others notice it after
// the election timeout at the latest.
func TestLeadersMachineGoes(t *testing.T) {
	parallel(t)
	s := newScene(t)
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
		s.must(s.net.Unplug(lead))
		s.resumed(others...)
		took = append(took, time.Since(gone))
		lead.Kill()
		s.heal()
		lead.Start()
		s.ready()
	}
	measured(t, "leader's machine gone: writes resume", 2*electionTimeout+500*time.Millisecond,
		took...)
	s.end()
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

// If the network loses and delays packets, requests take longer, but nothing else goes wrong.
func TestNetworkIsBad(t *testing.T) {
	parallel(t)
	s := newScene(t)
	s.must(s.net.Degrade(process.BadLink{Seed: *seed, Delay: 10 * time.Millisecond, Loss: 0.06}))
	s.load = startLoad(s, among)
	from := s.now()
	for range 5 {
		s.load.goesOn()
	}

	lead := s.Leader()
	killed := time.Now()
	lead.Kill()
	s.resumed(s.Others(lead)...)
	measured(t, "leader killed on a bad network: writes resume",
		2*electionTimeout+500*time.Millisecond, time.Since(killed))
	s.load.goesOn()
	measured(t, "bad network: longest gap in writes", 0, s.load.gap(from))
	s.end()
}
