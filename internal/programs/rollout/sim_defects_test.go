package rollout

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// defect is a fault that a test plants, by changing what the instances get to know.
type defect int

const (
	noDefect              defect = iota
	oneProofIsEnough             // a failure counts for nothing once any instance was proven
	anyRegistrationProves        // also that of an instance with the old settings
	startsWithNewest
	acceptsAnySize
	sickHoldsTheTurn
	takesALossForAChange
)

// seen returns the roster that an instance gets.
func (n *node) seen(r *roster.Roster) *roster.Roster {
	w := n.w
	if w.plant == noDefect {
		return r
	}
	var entries []*roster.Entry
	for _, e := range r.Entries {
		changed := *e
		if w.plant == oneProofIsEnough || (w.plant == anyRegistrationProves && w.leaseLost) {
			changed.Failure, changed.Probation = nil, false
		}
		if w.plant == sickHoldsTheTurn && e.State == roster.Unhealthy {
			changed.Step, changed.Excused = roster.Trying, false
		}
		entries = append(entries, &changed)
	}
	return roster.New(r.Revision, entries)
}

func TestTheSimulationFindsPlantedDefects(t *testing.T) {
	for name, c := range map[string]struct {
		plant defect
		night func(*world)
		want  string
	}{
		"a slow poison goes on":     {oneProofIsEnough, slowPoison, "has reached"},
		"an old instance is proof":  {anyRegistrationProves, unrestWhileHalted, "has reached"},
		"a start takes the newest":  {startsWithNewest, unrestWhileHalted, "has reached"},
		"any size is accepted":      {acceptsAnySize, badSettings, "settings that cannot start"},
		"a sick one holds the turn": {sickHoldsTheTurn, sickAndDrained, "has not reached all"},
		"a loss is a change":        {takesALossForAChange, partialRefill, "a loss has cost"},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(3) {
				w := serving(seed, 8, func(w *world) { w.plant = c.plant })
				require.NoError(t, w.broken)
				c.night(w)
				require.ErrorContains(t, w.broken, c.want)
			}
		})
	}
}
