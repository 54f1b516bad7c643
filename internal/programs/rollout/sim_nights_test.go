package rollout_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

var logLines = flag.Int("rollout.log", 80, "the number of lines that a failed night prints")

// serving returns a world whose instances have served for a while. Each third one has a prefix of
// its own, too, which is empty.
func serving(seed uint64, instances int, prepare ...func(*world)) *world {
	w := newWorld(seed)
	for _, f := range prepare {
		f(w)
	}
	for i := range instances {
		if i%3 == 2 {
			w.add(fmt.Sprintf("hosts/%d/", i))
		} else {
			w.add()
		}
	}
	w.run(2 * settleTime)
	w.allServe()
	return w
}

func (w *world) someTime(ticks int) { w.run(time.Duration(w.rand.IntN(ticks)) * tick) }

func (w *world) loseLeases(n *node) {
	w.note("%s loses its leases", n.name)
	w.remove(n.listKey())
	w.remove(n.aliveKey())
	n.lastCut = w.now
	n.step(rollout.LeaseLost{})
}

// retriesIfHalted is for an outage or a power cut during a rollout, which a person has to end.
func (w *world) retriesIfHalted() {
	w.run(2 * settleTime)
	w.retry()
	w.reachesAll()
}

func (w *world) databaseOutage(d time.Duration) {
	w.databaseDown = true
	w.run(d)
	w.databaseDown = false
}

// Each night leaves a broken invariant in the world.

func goodChanges(w *world) {
	w.always = w.atMostOneWaveIsOut
	w.costs(len(w.nodes), "a good change", func() {
		w.put(shared, good)
		w.reachesAll()
	})
	w.costs(0, "a write of the same value", func() {
		w.write(shared, w.nodes[0].value)
		w.reachesAll()
	})
	for range 6 { // each comes in the middle of the last one
		w.put(shared, good)
		w.someTime(200)
	}
	w.reachesAll()
}

func badSettings(w *world) {
	w.always = w.atMostOneWaveIsOut
	for _, bad := range []struct {
		kind, cause string
		starts      int
	}{{refused, "would set PATH", 0}, {exits, "exit status 7", 2},
		{hangs, "not healthy after 30s", 2}} {
		before := w.nodes[0].value
		w.costs(bad.starts, bad.kind+" with its undo", func() {
			w.put(shared, bad.kind)
			w.run(3 * time.Minute)
			w.allServe()
			w.hasHalted(bad.cause)
			w.write(shared, before)
			w.reachesAll()
		})

		w.put(shared, bad.kind) // with a correction at any time
		w.someTime(450)
		w.put(shared, good)
		w.reachesAll()
	}
}

func slowPoison(w *world) {
	for kind, limit := range []int{1, 1 + 2*max(1, len(w.nodes)/4)} {
		value := w.put(shared, []string{exitsLate, sickens}[kind])
		w.run(5 * time.Minute)
		w.reachesAtMost(limit, value)
		w.allServe()
		w.hasHalted("have failed")
	}
	w.put(shared, good)
	w.reachesAll()
}

// unrestWhileHalted lets instances register again, crash, and start on new machines.
func unrestWhileHalted(w *world) {
	value := w.put(shared, exits)
	w.run(time.Minute)
	for _, n := range w.nodes {
		w.loseLeases(n)
	}
	w.run(time.Minute)
	for _, n := range w.nodes {
		n.crash(time.Duration(w.rand.IntN(20)) * time.Second)
		n.disk = rollout.Copy{}
	}
	w.add("hosts/new/")
	w.run(time.Minute)
	w.compacted = w.revision
	for _, n := range w.nodes[:len(w.nodes)/2] { // now only their copies have the stable settings
		n.crash(time.Second)
	}
	w.run(time.Minute)
	w.reachesAtMost(1, value)
	w.allServe()
	w.hasHalted("exit status 7")
}

func sickAndDrained(w *world) {
	w.nodes[0].sick, w.nodes[1].drained = true, true
	w.run(settleTime)
	for range 2 {
		w.put(shared, good)
		w.reachesAll()
	}
	w.costs(0, "a lasting sickness", func() { w.run(10 * time.Minute) })
	if err := w.waits(0); err == nil || !strings.Contains(err.Error(), "has lost 1 instance") {
		w.fail("--wait passes a lost instance: %v", err)
	}

	w.put(shared, hangs)
	w.run(2 * time.Minute)
	w.nodes[0].sick, w.nodes[1].drained = false, false
	w.run(5 * time.Minute)
	w.allServe()
}

func canary(w *world) {
	w.always = w.atMostOneWaveIsOut
	own := w.nodes[2].prefixes[1]
	w.costs(2, "a bad override", func() {
		w.put(own, exits)
		w.run(time.Minute)
	})
	w.hasHalted(w.nodes[2].address)
	for _, override := range []string{good + " #canary", ""} {
		w.costs(1, "the begin or the end of an override", func() {
			w.write(own, override)
			w.reachesAll()
		})
	}
}

// The override hides the shared key, so the canary keeps running.
func aCanaryProvesNothing(w *world) {
	w.put(w.nodes[2].prefixes[1], good)
	w.reachesAll()
	value := w.put(shared, exits)
	w.run(time.Minute)
	w.nodes[0].crash(time.Second)
	w.nodes[1].crash(time.Second)
	w.add()
	w.add("hosts/new/")
	w.run(time.Minute)
	w.reachesAtMost(1, value)
	w.allServe()
}

// newPassword comes before the database knows it. Then the old one stops working.
func newPassword(w *world) {
	old := w.nodes[0].value
	value := w.put(shared, good)
	w.revoked[value] = true
	w.run(2 * time.Minute)
	w.allServe()
	w.hasHalted("have failed")
	w.revoked = map[string]bool{old: true}
	if !w.runUntil(10*time.Minute, w.allRunTheNewest) {
		w.fail("D: the tries do not cure the service")
	}
	w.retriesIfHalted()

	w.revoked[value] = true // now the database comes first
	w.run(time.Minute)
	w.put(shared, good)
	if !w.runUntil(45*time.Second, w.allRunTheNewest) {
		w.fail("D: sick instances wait for each other")
	}
}

func outageAfterARotation(w *world) {
	old := w.nodes[0].value
	w.put(shared, good)
	w.reachesAll()
	w.revoked[old] = true
	w.run(10 * time.Second)
	w.databaseOutage(5 * time.Second)
	w.run(10 * time.Second)
	w.allServe()
}

func outageInAHalt(w *world) {
	w.put(shared, hangs)
	w.run(time.Minute)
	w.hasHalted("not healthy")
	w.databaseOutage(20*time.Second + time.Duration(w.rand.IntN(200))*time.Second)
	w.run(10 * time.Second)
	if out := w.count((*node).out); out > 1 {
		w.fail("D: %d instances are late after an outage", out)
	}
	w.hasHalted("not healthy")
}

func stopChangeStart(w *world) {
	for _, group := range [][]*node{w.nodes, w.nodes[2:3]} {
		for _, n := range group {
			n.stop(10 * time.Second)
		}
		w.run(8 * time.Second)
		value := w.put(group[0].prefixes[len(group[0].prefixes)-1], good)
		w.always = func() error {
			for _, n := range group {
				if n.value != "" && n.value != value {
					return fmt.Errorf("H: %s starts with %q", n.name, n.value)
				}
			}
			return nil
		}
		w.reachesAll()
		w.always = nil
	}
}

func deadlyForTheMachine(w *world) {
	w.always = w.atMostOneWaveIsOut
	value := w.put(shared, kills)
	w.run(5 * time.Minute)
	w.reachesAtMost(1, value)
	w.allServe()
	w.hasHalted("has vanished")
	w.always = nil
	w.databaseOutage(3 * time.Minute) // not even then does another machine try
	w.reachesAtMost(1, value)
}

func usesAllMemory(w *world) {
	value := w.put(shared, usesAll)
	w.run(3 * time.Minute)
	w.reachesAtMost(1, value)
	w.allServe()
	w.hasHalted("signal: killed")
}

func outages(w *world) {
	w.costs(0, "an outage", func() {
		w.setDown(true)
		w.run(5 * time.Minute)
		w.setDown(false)
		w.nodes[0].cutOff = true
		w.run(time.Minute)
		w.nodes[0].cutOff = false
		w.run(time.Minute)
		w.restore(w.backup(), true)
		w.run(time.Minute)
		w.hasHalted("was restored")
		w.retriesIfHalted()
	})
	for range 4 { // at any moment of a rollout
		w.put(shared, good)
		w.someTime(250)
		w.setDown(true)
		w.run(time.Minute)
		if w.count((*node).works) < len(w.nodes) {
			w.fail("F: a program stays stopped in an outage")
		}
		w.setDown(false)
		w.reachesAll()
	}
}

func powerCut(w *world) {
	w.put(shared, good)
	w.someTime(250)
	w.setDown(true)
	for _, n := range w.nodes {
		n.crash(time.Second)
	}
	w.run(5 * time.Second)
	if w.count((*node).works) < len(w.nodes) {
		w.fail("F: a program waits for the store")
	}
	w.setDown(false)
	w.retriesIfHalted()
}

// deploy restarts one instance after the other, with "--wait --instances" as its gate.
func (w *world) deploy(code string) (err error) {
	for _, n := range w.nodes {
		n.stop(0)
		w.runUntil(time.Minute, func() bool { return n.in == nil })
		n.code = code
		if err = w.waits(len(w.nodes)); err != nil {
			return err
		}
		w.allServe()
	}
	return nil
}

func deploys(w *world) {
	w.put(shared, good)
	w.reachesAll()
	w.costs(len(w.nodes), "a deploy", func() {
		if err := w.deploy("any"); err != nil {
			w.fail("a good deploy fails: %v", err)
		}
	})
	if w.deploy("broken") == nil || w.count((*node).out) != 1 {
		w.fail("the gate passes code that crashes")
	}
}

func codeThatNeedsTheChange(w *world) {
	w.put(shared, forNew)
	w.run(time.Minute)
	w.hasHalted("have failed")
	for _, n := range w.nodes {
		n.stop(0)
		w.runUntil(time.Minute, func() bool { return n.in == nil })
		n.code = "new"
		if !w.runUntil(5*time.Minute, n.serves) {
			w.fail("D: new code does not get the change")
		}
	}
	w.retriesIfHalted()
}

// These nights take keys away, with and without a deletion.

// override gives an instance a key of its own.
func (w *world) override() (_ *node, prefix, value string) {
	n := w.nodes[2]
	value = w.put(n.prefixes[1], good)
	w.reachesAll()
	w.run(settleTime)
	return n, n.prefixes[1], value
}

// keeps checks that an instance holds on to a value, also after a compaction and a crash.
func (w *world) keeps(n *node, value string) {
	w.costs(0, "I: a loss", func() { w.run(2 * time.Minute) })
	w.hasHalted("keeps its settings")
	w.revision += 1000
	w.compacted = w.revision
	n.crash(time.Second)
	w.run(2 * time.Minute)
	if n.value != value || n.out() {
		w.fail("I: %s runs %q after a loss", n.name, n.value)
	}
	w.hasHalted("keeps its settings")
}

func partialRefill(w *world) {
	common := w.nodes[0].value
	n, own, value := w.override()
	w.restore(emptyData(), false)
	w.run(time.Duration(w.rand.IntN(2)) * time.Minute)
	w.write(shared, common)
	w.keeps(n, value)
	w.costs(0, "the rest of the refill", func() {
		w.write(own, value)
		w.reachesAll()
	})
}

func olderBackup(w *world) {
	for _, raised := range []bool{false, true} {
		backup := w.backup()
		n, own, value := w.override()
		w.restore(backup, raised)
		w.keeps(n, value)
		w.costs(1, "a confirmation", func() {
			if raised {
				w.confirm(own)
			} else {
				w.retry()
			}
			w.reachesAll()
		})
		w.run(settleTime)
	}
}

func olderValues(w *world) {
	backup := w.backup()
	value := w.put(shared, good)
	w.reachesAll()
	w.run(settleTime)
	w.restore(backup, w.rand.IntN(2) == 0)
	w.keeps(w.nodes[0], value)
	w.costs(0, "a write of the lost value", func() {
		w.write(shared, value)
		w.reachesAll()
	})
}

// hiddenDeletions come while the instance is down or cut off, and a compaction follows.
func hiddenDeletions(w *world) {
	for _, down := range []bool{true, false} {
		n, own, _ := w.override()
		n.cutOff = true
		if down {
			n.crash(time.Minute)
		}
		w.write(own, "")
		w.run(time.Minute - tick)
		w.compacted, n.cutOff = w.revision, false
		w.reachesAll()
	}
}

func TestNights(t *testing.T) {
	for name, night := range map[string]func(*world){
		"good changes": goodChanges, "bad settings": badSettings, "a slow poison": slowPoison,
		"unrest while halted": unrestWhileHalted, "sick and drained": sickAndDrained,
		"a canary": canary, "a canary proves nothing": aCanaryProvesNothing,
		"a new password": newPassword, "an outage after a rotation": outageAfterARotation,
		"an outage in a halt": outageInAHalt, "stop, change, start": stopChangeStart,
		"deadly for the machine": deadlyForTheMachine, "all memory": usesAllMemory,
		"outages": outages, "a power cut": powerCut, "deploys": deploys,
		"code that needs the change": codeThatNeedsTheChange, "a partial refill": partialRefill,
		"an older backup": olderBackup, "older values": olderValues,
		"hidden deletions": hiddenDeletions,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(6) {
				w := serving(seed, []int{3, 4, 5, 6, 9, 12}[seed], func(w *world) {
					w.exitsIfBroken = seed%2 == 1 && name != "sick and drained"
				})
				night(w)
				w.check(t, "seed", seed)
			}
		})
	}
}

func eachSeed(t *testing.T, instances int, night func(*world), prepare ...func(*world)) {
	t.Helper()
	for seed := range uint64(4) {
		w := serving(seed, instances, prepare...)
		night(w)
		w.check(t, "seed", seed)
	}
}

func TestARestoreOfEtcdChangesNoProgram(t *testing.T) {
	for _, night := range []func(*world){olderValues, olderBackup, partialRefill} {
		eachSeed(t, 3, night, func(w *world) { w.isEtcd = true })
	}
}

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
