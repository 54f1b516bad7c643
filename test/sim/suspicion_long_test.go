//go:build long

package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPatienceEndsAndGrows(t *testing.T) {
	if !inShard(0) {
		return
	}
	s := suspicious(t, 1)
	require.Equal(t, 1, s.electionsAfterAPause())
	s.run(21 * time.Minute)
	require.Equal(t, 1, s.electionsAfterAPause())
	s.run(21 * time.Minute)
	require.Zero(t, s.electionsAfterAPause())
}

// The disks are slow, and members often wait for a processor. Most waits are short, a few take
// half a second. The fixed timeout causes no election here, so a suspicion must cause none, too.
func TestNoMoreElectionsUnderLoad(t *testing.T) {
	for seed, network := range []func(*plan){distant, func(*plan) {}} {
		if !inShard(seed) {
			continue
		}
		s := suspicious(t, uint64(seed), network)
		s.plan.slowDisk = 60 * time.Millisecond
		elections := s.rep.Elections
		var starve func()
		starve = func() {
			wait := time.Duration(s.w.rng.ExpFloat64() * float64(50*time.Millisecond))
			pick(s.w, s.members).pause(wait)
			s.w.after(wait+s.w.span(2*tick), starve)
		}
		starve()
		for s.w.now < 30*time.Minute {
			s.mustPut(t, pick(s.w, s.members))
			s.run(s.w.span(4 * time.Second))
		}
		// Three slow writes in a row cause a handover, with any timeout.
		require.Equal(t, elections+s.handovers, s.rep.Elections)
	}
}
