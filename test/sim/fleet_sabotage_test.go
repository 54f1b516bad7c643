//go:build sabotage

package sim

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each safety rule of autopilot has a defect, which the check of that rule has to find.
func TestAutopilotDefectsAreFound(t *testing.T) {
	var bad Sabotage
	leader := &bad.Replica.Autopilot
	for i, x := range []struct {
		defect  *bool
		finding string
		first   uint64 // as in sabotages
	}{
		{&bad.Joiner.TakeOldID, "gets a second log", 0},
		{&bad.Joiner.FoundInSilence, "although a member may have data", 0},
		{&leader.RemoveEarly, "without a successor", 0},
		{&leader.IgnoreOthers, "although a voter reaches it", 0},
		{&leader.IgnoreMajority, "without a steady majority", 0},
		{&leader.PromoteUnsteady, "although it is not steady", 0},
		{&leader.KeepWaits, "for a silence before its term", 0},
	} {
		if !inShard(i) {
			continue
		}
		t.Run(x.finding, func(t *testing.T) {
			bad = Sabotage{}
			*x.defect = true
			for n := range uint64(sabotageSeeds) {
				seed := (x.first + n) % sabotageSeeds
				_, err := RunAutopilot(seeded(t, Options{Seed: seed, Sabotage: bad}))
				if f, ok := errors.AsType[*Failed](err); ok &&
					strings.Contains(f.Err.Error(), x.finding) {
					t.Logf("seed %d: %v", seed, f.Err)
					_, err = RunAutopilot(seeded(t, Options{Seed: seed}))
					require.NoError(t, err, "the seed fails without the defect, too")
					return
				}
			}
			t.Fatal("no seed has found the defect")
		})
	}
}
