package rollout

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// These nights ask what proves a change, and how long a program gets for that.

func eachSeed(t *testing.T, instances int, night func(*world)) {
	t.Helper()
	for seed := range uint64(4) {
		w := serving(seed, instances)
		night(w)
		w.check(t, "seed", seed)
	}
}

// The override hides the shared key, so the canary keeps running, and calls the new keys good.
func TestACanaryProvesNoChangeThatItOverrides(t *testing.T) {
	eachSeed(t, 3, func(w *world) {
		w.put(w.nodes[2].prefixes[1], good)
		w.reachesAll()
		w.run(2 * probation)

		value := w.put(shared, exits)
		w.run(time.Minute)
		w.nodes[0].crash(time.Second)
		w.nodes[1].crash(time.Second)
		w.add()
		w.add("hosts/new/")
		w.run(time.Minute)
		w.reachesAtMost(1, value)
		if out := w.count((*node).out); out > 0 {
			w.fail("%d instances stay out", out)
		}
	})
}

func TestACanaryThatAloneIsLeftProvesNoChangeThatItOverrides(t *testing.T) {
	eachSeed(t, 3, func(w *world) {
		w.put(w.nodes[2].prefixes[1], good)
		w.reachesAll()
		w.run(2 * probation)

		w.nodes[0].crash(30 * time.Second)
		w.nodes[1].crash(30 * time.Second)
		value := w.put(shared, kills)
		w.run(5 * time.Minute)
		w.reachesAtMost(1, value)
		w.noneStaysOut()
	})
}

func TestAmongOverridesANewMachineTrustsTheOneThatHasStayedBehind(t *testing.T) {
	w := newWorld(0)
	w.put("hosts/a/", good)
	w.put("hosts/b/", good)
	behind := w.settingsOf([]string{shared, "hosts/a/"}, w.revision).Stamp
	w.put(shared, exits)
	hidden := w.settingsOf([]string{shared, "hosts/b/"}, w.revision).Stamp
	newest := w.settingsOf([]string{shared, "hosts/c/"}, w.revision).Stamp
	require.True(t, knowsBetter(behind, hidden, newest))
	require.False(t, knowsBetter(hidden, behind, newest))
}

func TestAnInstanceThatStartsDuringARolloutTakesTheLastGoodSettings(t *testing.T) {
	eachSeed(t, 5, func(w *world) {
		before, value := w.nodes[0].value, w.put(shared, good)
		require.True(t, w.runUntil(time.Minute, func() bool { return len(w.ran[value]) == 2 }))
		late := w.add()
		require.True(t, w.runUntil(time.Minute, func() bool { return late.starts > 0 }))
		require.Equal(t, before, late.value)
		w.reachesAll()
	})
}

func TestTheFirstInstanceKeepsTheTurnLonger(t *testing.T) {
	eachSeed(t, 4, func(w *world) {
		value := w.put(shared, exitsLate)
		w.always = w.atMostOneIsOut
		w.run(2 * time.Minute)
		w.reachesAtMost(1, value)
	})
}

func TestAProgramGetsNoCallBeforeItsProof(t *testing.T) {
	eachSeed(t, 3, func(w *world) {
		value := w.put(shared, good)
		w.always = func() error {
			for _, n := range w.nodes {
				if n.value == value && n.listed() && !n.in.program.passed {
					return fmt.Errorf("%s is listed before its proof", n.address)
				}
			}
			return nil
		}
		w.reachesAll()
	})
}

func TestProbationLastsAsLongAsTheRollout(t *testing.T) {
	eachSeed(t, 30, func(w *world) {
		before := w.nodes[0].value
		w.put(shared, good)
		w.run(probation + 40*time.Second)
		w.password = before // now the change fails, also where it is older than a minute
		w.run(time.Minute)
		w.noneStaysOut()
		w.hasHalted("not healthy")
	})
}

func TestTheLocalCopyLosesSettingsThatHaveFailed(t *testing.T) {
	eachSeed(t, 1, func(w *world) {
		n, before := w.nodes[0], w.nodes[0].value
		w.put(shared, exitsLate)
		require.True(t, w.runUntil(time.Minute, func() bool { return n.in.failure != nil }))
		w.setDown(true)
		n.crash(0)
		w.run(time.Second)
		require.Equal(t, before, n.value)
	})
}

func TestAnotherAttemptGivesASlowStartMoreTime(t *testing.T) {
	eachSeed(t, 3, func(w *world) {
		w.always = w.atMostOneIsOut
		value := w.put(shared, startsSlowly)
		w.run(2 * time.Minute)
		w.hasHalted("not healthy after 30s")
		w.write(shared, value)
		w.run(2 * time.Minute)
		w.reachesAll()
	})
}

// A program that has waited for its database is no slow starter.
func TestALongSicknessAtTheStartLeavesAChangeALimit(t *testing.T) {
	w := serving(0, 0)
	n := w.add()
	n.sick = true
	w.run(2 * time.Hour)
	n.sick = false
	w.run(2 * probation)
	w.put(shared, hangs)
	w.run(startFactor*maxStartTimeout + time.Minute)
	w.noneStaysOut()
	w.check(t)
}

// It may be the record of a later release, whose instance holds the turn.
func TestNobodyRestartsBesideARecordThatCannotBeRead(t *testing.T) {
	w := serving(0, 2)
	key := roster.Prefix("web") + "10.9.9.9:80"
	w.revision++
	w.putRecord(key, `{"version":2}`, time.Minute)
	w.putRecord(key+roster.AliveSuffix, "", time.Minute)
	w.costs(0, "a change", func() {
		w.put(shared, good)
		w.run(30 * time.Second)
	})
	w.hasHalted("upgrade this program")
	w.run(time.Minute)
	w.reachesAll()
	w.check(t)
}

// TestRandomSettings has no other fault, so at most one instance is out at any time.
func TestRandomSettings(t *testing.T) {
	kinds := []string{good, good, exits, hangs, tooLarge}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		w := serving(seed, 2+int(seed%6))
		w.always = w.atMostOneIsOut
		for range 25 {
			n := w.nodes[w.rand.IntN(len(w.nodes))]
			prefix := n.prefixes[w.rand.IntN(len(n.prefixes))]
			switch all := w.history[prefix]; {
			case w.rand.IntN(4) > 0:
				w.put(prefix, kinds[w.rand.IntN(len(kinds))])
			case len(all) > 0: // an undo, or the same value again
				w.write(prefix, string(all[max(0, len(all)-1-w.rand.IntN(2))].Value))
			}
			w.run(time.Duration(w.rand.IntN(200)) * tick)
		}
		w.run(maxStartTimeout + w.rolloutTime())
		w.noneStaysOut()

		w.put(shared, good)
		for _, n := range w.nodes {
			for _, own := range n.prefixes[1:] {
				w.write(own, "")
			}
		}
		w.reachesAll()
		w.check(t, "-rollout.seed", seed)
	}
}

// The outage begins when the instance has its turn, and is still listed.
func TestAnOutageBeforeTheStopKeepsTheProgram(t *testing.T) {
	inTime := 0
	eachSeed(t, 1, func(w *world) {
		w.put(shared, good)
		for w.broken == nil && w.roster().InTurn == nil {
			w.run(tick)
		}
		if w.nodes[0].listed() {
			inTime++
			w.setDown(true)
			w.costs(0, "an outage", func() { w.run(time.Minute) })
			w.setDown(false)
		}
		w.reachesAll()
	})
	require.Positive(t, inTime)
}
