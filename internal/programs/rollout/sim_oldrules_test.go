package rollout_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// oldRule is a rule of 0.11.0 that gave wrong results. A test plants it, by changing what the
// instances read, write or start.
type oldRule int

const (
	noOldRule           oldRule = iota
	goesBackAfterTheEnd         // a failure in the minute after the rollout goes back
	// A start takes the old settings until somebody serves with new ones.
	aStopProvesNothing
	theSickTakeTheNewest // also in a halt, and without a turn
	aRefusalIsNoProblem
	stopHidesTheDeath
	aRestoreIsAChange
)

func (n *node) asOldRuleSees(r *roster.Roster) *roster.Roster {
	switch n.w.oldRule {
	case aStopProvesNothing:
		r.Entries = append([]*roster.Entry{}, r.Entries...)
		for i, e := range r.Entries {
			if changed := *e; e.Reason == roster.Stopped {
				changed.Reason, r.Entries[i] = roster.Crashed, &changed
			}
		}
	case aRestoreIsAChange:
		r.Stored.History = ""
	}
	return r
}

func (n *node) asOldRuleWrites(r roster.Record) roster.Record {
	if n.w.oldRule == aRefusalIsNoProblem {
		r.Failure = nil
	}
	return r
}

func (n *node) asOldRuleStarts(value string) string {
	w := n.w
	switch {
	case w.oldRule == goesBackAfterTheEnd && w.databaseDown:
		return string(w.versions[shared+"value"][0].Value)
	case w.oldRule == theSickTakeTheNewest && w.databaseDown, w.oldRule == aRestoreIsAChange &&
		w.restored:
		return n.newest()
	}
	return value
}

func TestTheSimulationFindsTheFaultsOfTheOldRules(t *testing.T) {
	for name, c := range map[string]struct {
		rule  oldRule
		night func(*world)
		want  string
	}{
		"back to a revoked password":      {goesBackAfterTheEnd, outageAfterARotation, "A: "},
		"stop, change, start":             {aStopProvesNothing, stopChangeStart, "H: "},
		"an outage in a halt":             {theSickTakeTheNewest, outageInAHalt, "C: "},
		"refused settings reach no alert": {aRefusalIsNoProblem, badSettings, "E: "},
		"a kill for memory":               {stopHidesTheDeath, usesAllMemory, "B: "},
		"a restore is rolled out":         {aRestoreIsAChange, olderBackup, "I: "},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(3) {
				w := serving(seed, 5, func(w *world) { w.oldRule, w.exitsIfBroken = c.rule, true })
				require.NoError(t, w.broken)
				c.night(w)
				require.ErrorContains(t, w.broken, c.want)
			}
		})
	}
}
