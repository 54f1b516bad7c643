package rollout_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

func TestAnUndoDuringTheDelayKeepsTheProgram(t *testing.T) {
	w := serving(0, 1, func(w *world) { w.steady = true })
	w.costs(0, "a quick undo", func() {
		before := w.nodes[0].value
		w.put(shared, exits)
		require.True(t, w.runUntil(time.Minute, w.nodes[0].out))
		w.write(shared, before)
		w.reachesAll()
	})
	w.check(t)
}

// The stop comes at each moment of a rollout. The others go on, and nothing counts as a failure.
func TestAStopIsOrderly(t *testing.T) {
	for at := time.Duration(0); at < 25*time.Second; at += 3 * tick {
		w := serving(0, 2)
		n := w.nodes[0]
		w.put(shared, good)
		w.run(at)
		n.stop(time.Hour)
		w.runUntil(time.Minute, func() bool { return n.in == nil })
		require.False(t, n.listed(), at)
		require.Empty(t, n.value, at)
		require.Equal(t, roster.Stopped, w.roster().Find(n.address).Reason, at)
		w.nodes = w.nodes[1:]
		w.reachesAll()
		w.check(t, at)
	}
}

func TestTheListFollowsTheHealth(t *testing.T) {
	w := serving(0, 1, func(w *world) { w.steady = true })
	n := w.nodes[0]
	w.costs(0, "a sickness", func() {
		n.sick = true
		w.run(2 * time.Second)
		require.True(t, n.listed())
		w.run(2 * time.Second)
		require.False(t, n.listed())
		require.Equal(t, "no response", w.roster().Entries[0].Cause)
		n.sick = false
		w.run(2 * time.Second)
		require.True(t, n.listed())
	})
	w.check(t)
}

func TestAHaltOutlastsTheRecordOfItsInstance(t *testing.T) {
	w := serving(0, 3)
	value := w.put(shared, hangs)
	w.run(10 * time.Second)
	for n := range w.ran[value] {
		n.crash(24 * time.Hour)
	}
	w.run(roster.Retention + 5*time.Minute)
	w.reachesAtMost(1, value)
	w.hasHalted("has vanished")
	require.Len(t, w.roster().Entries, 2)
	w.check(t)
}

func TestAProgramWithoutAService(t *testing.T) {
	w := serving(0, 2, func(w *world) { w.alone = true })
	before := w.nodes[0].value
	w.costs(2*len(w.nodes), "a change that fails at once", func() {
		w.put(shared, exits)
		w.run(5 * time.Minute)
	})
	require.Equal(t, before, w.nodes[0].value)

	// Nothing would show that it runs old settings: a new process, and a late failure, keep the
	// newest.
	w.nodes[0].crash(time.Second)
	late := w.put(shared, exitsLate)
	w.always = func() error {
		if n := w.nodes[0]; n.value != "" && n.value != late {
			return fmt.Errorf("%s goes back to %q", n.name, n.value)
		}
		return nil
	}
	w.run(time.Minute)
	require.Equal(t, late, w.nodes[1].disk.Settings.Effect)
	w.always = nil
	w.put(shared, good)
	w.reachesAll()
	w.run(settleTime)
	powerCut(w)
	w.check(t)
}

func TestAnInstanceThatStartsDuringARolloutTakesTheStableSettings(t *testing.T) {
	eachSeed(t, 5, func(w *world) {
		before, value := w.nodes[0].value, w.put(shared, good)
		require.True(t, w.runUntil(time.Minute, func() bool { return len(w.ran[value]) == 2 }))
		late := w.add()
		require.True(t, w.runUntil(time.Minute, func() bool { return late.starts > 0 }))
		require.Equal(t, before, late.value)
		w.reachesAll()
	})
}

func TestAStartInAHaltTakesTheSettingsThatWaitHasConfirmed(t *testing.T) {
	eachSeed(t, 3, func(w *world) {
		value := w.put(shared, good)
		w.reachesAll()
		w.compacted = w.revision // the stable revision is gone, and its keys are not
		w.put(shared, exits)
		w.run(settleTime)
		late := w.add()
		w.run(settleTime)
		require.Equal(t, value, late.value)
	})
}

func TestAProgramGetsNoCallBeforeFourChecks(t *testing.T) {
	eachSeed(t, 3, func(w *world) {
		value := w.put(shared, good)
		w.always = func() error {
			for _, n := range w.nodes {
				if n.value == value && n.listed() && w.now.Sub(n.worksSince) < 3*time.Second {
					return fmt.Errorf("%s is listed too early", n.name)
				}
			}
			return nil
		}
		w.reachesAll()
	})
}

func TestTheLocalCopyHasOnlyStableSettings(t *testing.T) {
	eachSeed(t, 1, func(w *world) {
		n, before := w.nodes[0], w.nodes[0].value
		value := w.put(shared, good)
		require.True(t, w.runUntil(time.Minute, func() bool {
			return n.serves() && n.value == value
		}))
		require.Equal(t, before, n.disk.Settings.Effect)
		w.reachesAll()
		w.run(5 * time.Second)
		require.Equal(t, value, n.disk.Settings.Effect)
	})
}

func TestARetryGivesASlowStartMoreTime(t *testing.T) {
	eachSeed(t, 3, func(w *world) {
		w.always = w.atMostOneWaveIsOut
		w.put(shared, slow)
		w.run(2 * time.Minute)
		w.hasHalted("not healthy after 30s")
		w.retriesIfHalted()
	})
}

// A program that has waited for its database is no slow starter.
func TestALongSicknessAtTheStartLeavesAChangeALimit(t *testing.T) {
	w := serving(0, 0)
	n := w.add()
	n.sick = true
	w.run(2 * time.Hour)
	n.sick = false
	w.run(time.Minute)
	w.put(shared, hangs)
	w.run(31 * time.Minute)
	w.allServe()
	w.check(t)
}

// It may be the record of a later release, whose instance is out of service.
func TestNobodyRestartsBesideARecordThatCannotBeRead(t *testing.T) {
	w := serving(0, 2)
	key := roster.Prefix(service) + "10.9.9.9:80"
	w.revision++
	w.putKey(key, `{"version":99}`, time.Minute)
	w.putKey(key+roster.AliveSuffix, "", time.Minute)
	w.costs(0, "a change", func() {
		w.put(shared, good)
		w.run(30 * time.Second)
	})
	require.ErrorContains(t, w.progress(0).Err, "upgrade this program")
	w.run(time.Minute)
	w.reachesAll()
	w.check(t)
}

func TestAClusterThatIsEmptiedTwiceGetsTwoStates(t *testing.T) {
	w := serving(0, 1)
	ids := map[string]bool{}
	for range 2 {
		w.restore(emptyData(), false)
		w.put(shared, good)
		require.True(t, w.runUntil(time.Minute, func() bool { return w.roster().Stored.ID != "" }))
		ids[w.roster().Stored.ID] = true
	}
	require.Len(t, ids, 2)
	w.check(t)
}

// etcd cannot tell that deletion from a restore, so a person has to.
func TestADeletionThatEtcdHasCompactedHalts(t *testing.T) {
	w := serving(0, 0, func(w *world) { w.isEtcd = true })
	n := w.add("own/")
	w.put("own/", good)
	w.run(settleTime)
	n.crash(time.Second)
	w.write("own/", "")
	w.put("other/", good)
	w.compacted = w.revision
	w.runUntil(time.Minute, func() bool { return n.in != nil })
	n.readAt = 0 // its session lists the keys again
	w.run(time.Minute)
	w.hasHalted("shows no deletion")
	w.retriesIfHalted()
	w.check(t)
}

// It may refuse the change, or have other keys with it.
func TestNobodyRestartsBeforeEachInstanceHasSeenTheChange(t *testing.T) {
	w := serving(0, 2)
	deaf := w.roster().Entries[0].Record
	deaf.Process, deaf.Phase = "deaf", roster.Unhealthy
	key := roster.Prefix(service) + "10.9.9.9:80"
	w.revision++
	w.putKey(key, deaf.Encode(), time.Minute)
	w.putKey(key+roster.AliveSuffix, "", time.Minute)
	w.costs(0, "a change", func() {
		w.put(shared, good)
		w.run(30 * time.Second)
	})
	w.check(t)
}

func TestAChangeAfterACrashOfAllInstancesNeedsAProof(t *testing.T) {
	eachSeed(t, 3, func(w *world) {
		for _, n := range w.nodes {
			n.crash(time.Minute)
		}
		w.run(settleTime)
		w.put(shared, exits)
		w.run(2 * time.Minute)
		w.allServe()
	})
}

// The outage begins when the instance has its turn, and is still listed.
func TestAnOutageBeforeTheStopKeepsTheProgram(t *testing.T) {
	eachSeed(t, 1, func(w *world) {
		w.put(shared, good)
		w.runUntil(time.Minute, func() bool { return w.roster().Stored.Turn != nil })
		require.True(t, w.nodes[0].listed())
		w.setDown(true)
		w.costs(0, "an outage", func() { w.run(time.Minute) })
		w.setDown(false)
		w.reachesAll()
	})
}

func TestAContainerThatCrashesAtManyAddressesIsOneInstance(t *testing.T) {
	w := serving(0, 1)
	n := w.add()
	n.moves, n.code = true, "broken"
	w.runUntil(time.Minute, func() bool { return w.service().Lost > 0 })
	w.always = func() error {
		if s := w.service(); s.Lost != 1 || len(s.Instances) > 3 {
			return fmt.Errorf("%d of %d instances are lost", s.Lost, len(s.Instances))
		}
		return nil
	}
	w.runUntil(5*time.Minute, func() bool { return n.processes == 20 })
	w.always, n.code = nil, "old"
	w.run(settleTime)
	require.Empty(t, w.service().Problems())
	w.check(t)
}

func TestWaitFailsForInstancesThatAreCutOff(t *testing.T) {
	w := serving(0, 4)
	for _, n := range w.nodes[1:] {
		n.cutOff = true
	}
	w.run(settleTime)
	w.put(shared, good)
	require.ErrorContains(t, w.waits(0), "has lost 3 instances")
	require.NoError(t, w.waits(1))
	require.Equal(t, overview.InstancesLost, w.service().Problems()[0].Kind)
	w.check(t)
}

// costOfARollout also checks that idle instances make no call.
func costOfARollout(t *testing.T, instances int) (callsOfEach float64, _ time.Duration) {
	w := serving(1, instances, func(w *world) { w.steady = true })
	before := w.calls
	w.run(2 * time.Minute)
	require.Equal(t, before, w.calls, "idle instances")

	w.always = w.atMostOneWaveIsOut
	w.put(shared, good)
	took := w.reachesAll()
	w.run(settleTime)
	w.check(t)
	return float64(w.calls-before) / float64(instances), took
}

func TestCallsGrowLinearlyAndTheTimeNotAtAll(t *testing.T) {
	few, _ := costOfARollout(t, 10)
	for instances, limit := range map[int]time.Duration{3: 33, 10: 55, 30: 55, 60: 55} {
		calls, took := costOfARollout(t, instances)
		require.Less(t, took, limit*time.Second, instances)
		require.True(t, instances < 10 || calls < 1.1*few, "%d: %v and %v", instances, calls, few)
	}
}
