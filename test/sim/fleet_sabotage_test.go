//go:build sabotage

package sim

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each safety rule of autopilot has a defect, which the check of that rule has to find.
func TestAutopilotDefectsAreFound(t *testing.T) {
	var bad Sabotage
	leader := &bad.Replica.Autopilot
	for i, x := range []struct {
		defect    *bool
		finding   string
		faults    []string // with which most seeds find it
		transfers bool
	}{
		{&bad.Joiner.TakeOldID, "gets a second log",
			[]string{"disk"}, false},
		{&bad.Joiner.FoundInSilence, "although a member may have data",
			[]string{"disk and network"}, false},
		{&leader.RemoveEarly, "without a successor",
			[]string{"spare", "computer"}, false},
		{&leader.IgnoreOthers, "although a voter reaches it",
			[]string{"spare", "link", "link"}, false},
		{&leader.IgnoreMajority, "without a steady majority",
			[]string{"disk"}, true},
		{&leader.PromoteUnsteady, "although it is not steady",
			[]string{"disk"}, false},
		{&leader.KeepWaits, "for a silence before its term",
			[]string{"disk"}, true},
	} {
		if !inShard(i) {
			continue
		}
		t.Run(x.finding, func(t *testing.T) {
			bad = Sabotage{}
			*x.defect = true
			tune := func(p *plan) {
				*p = faultlessPlan(3)
				if p.fleetFaults = x.faults; x.transfers {
					p.faults, p.faultInterval = []fault{faultNamed("transfer")}, 4*time.Second
				}
			}
			for seed := range uint64(30) {
				_, err := RunAutopilot(seeded(t, Options{Seed: seed, Sabotage: bad, tune: tune}))
				if f, ok := errors.AsType[*Failed](err); ok &&
					strings.Contains(f.Err.Error(), x.finding) {
					t.Logf("seed %d: %v", seed, f.Err)
					_, err = RunAutopilot(seeded(t, Options{Seed: seed, tune: tune}))
					require.NoError(t, err, "the seed fails without the defect, too")
					return
				}
			}
			t.Fatal("no seed has found the defect")
		})
	}
}
