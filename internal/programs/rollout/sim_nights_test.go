package rollout_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/rollout"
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
