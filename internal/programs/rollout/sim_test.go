package rollout

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

var (
	firstSeed = flag.Uint64("rollout.seed", 0, "the first seed of TestRandomNights")
	seeds     = flag.Uint64("rollout.seeds", 40, "the number of its seeds")
	logLines  = flag.Int("rollout.log", 150, "the number of lines that a failed night prints")
)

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
	w.run(10 * time.Second)
	w.noneStaysOut()
	return w
}

func (w *world) check(t *testing.T, what ...any) {
	t.Helper()
	if w.broken != nil {
		t.Log(strings.Join(w.log[max(0, len(w.log)-*logLines):], "\n"))
		for _, e := range w.roster().Entries {
			t.Log(e.Address, e.Alive, e.Encode())
		}
		t.Fatal(append(what, w.broken)...)
	}
}

// rolloutTime is enough for one change.
func (w *world) rolloutTime() time.Duration {
	return time.Minute + time.Duration(len(w.nodes))*12*time.Second
}

// These are the invariants. The node checks the others at each start and stop of its program.

func (w *world) atMostOneIsOut() error {
	if out := w.count((*node).out); out > 1 {
		return fmt.Errorf("%d instances are out", out)
	}
	return nil
}

func (w *world) noneStaysOut() {
	for _, n := range w.nodes {
		if n.out() && !n.drained && !n.sick && !n.helpless {
			w.fail("%s stays out", n.address)
		}
	}
}

func (w *world) allRunTheNewest() bool {
	return w.count(func(n *node) bool {
		return n.value != n.newest().Effect || (n.out() && !n.drained && !n.sick)
	}) == 0
}

func (w *world) reachesAll() {
	done := func() bool { return w.allRunTheNewest() && (w.solo || w.progress().Complete()) }
	if !w.runUntil(w.rolloutTime(), done) {
		w.fail("a good change has not reached all: %+v", w.progress())
	}
}

func (w *world) reachesAtMost(limit int, value string) {
	if reached := len(w.ran[value]); reached > limit {
		w.fail("%q has reached %d instances", value, reached)
	}
}

func (w *world) hasHalted(cause string) {
	err := w.progress().Err
	if err == nil || !strings.Contains(err.Error(), cause) {
		w.fail("the result does not say %q: %v", cause, err)
	}
}

func (w *world) starts() (sum int) {
	for _, n := range w.nodes {
		sum += n.starts
	}
	return sum
}

func (w *world) costs(restarts int, what string, f func()) {
	before := w.starts()
	f()
	if cost := w.starts() - before; cost != restarts {
		w.fail("%s has cost %d starts instead of %d", what, cost, restarts)
	}
}

func (w *world) loseLeases(n *node) {
	w.note("%s loses its leases", n.address)
	w.leaseLost = true
	w.remove(n.listKey)
	w.remove(n.aliveKey)
	n.step(LeaseLost{})
}

// These are the nights. Each leaves a broken invariant in the world.

func goodChanges(w *world) {
	w.always = w.atMostOneIsOut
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
		w.run(time.Duration(w.rand.IntN(200)) * tick)
	}
	w.reachesAll()
}

func badSettings(w *world) {
	w.always = w.atMostOneIsOut
	for _, bad := range []struct {
		kind, cause string
		starts      int
	}{{exits, "exit status 7", 2}, {hangs, "not healthy after 30s", 2}, {tooLarge, "too large", 0}} {
		before := w.nodes[0].value
		w.costs(bad.starts, bad.kind+" with its undo", func() {
			w.put(shared, bad.kind)
			w.run(3 * time.Minute)
			w.noneStaysOut()
			w.hasHalted(bad.cause)
			w.write(shared, before)
			w.reachesAll()
		})

		w.put(shared, bad.kind) // with a correction at any time
		w.run(time.Duration(w.rand.IntN(450)) * tick)
		w.put(shared, good)
		w.reachesAll()
		w.run(2 * probation)
	}
}

func slowPoison(w *world) {
	for _, kind := range []string{sickens, exitsLate} {
		value := w.put(shared, kind)
		w.run(5 * time.Minute)
		w.reachesAtMost(2, value)
		w.noneStaysOut()
		w.hasHalted("has halted")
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
		n.disk = Fallbacks{}
	}
	w.add("hosts/new/")
	w.run(time.Minute)
	w.compacted = w.revision
	for _, n := range w.nodes[:len(w.nodes)/2] { // now only their copies have the good settings
		n.crash(time.Second)
	}
	w.run(time.Minute)
	w.reachesAtMost(1, value)
	if w.count((*node).out) > 0 {
		w.fail("an instance stays out")
	}
	w.hasHalted("exit status 7")
}

func sickAndDrained(w *world) {
	w.nodes[0].sick, w.nodes[1].drained = true, true
	w.run(5 * time.Second)
	for range 2 {
		w.put(shared, good)
		w.reachesAll()
	}
	w.costs(0, "a lasting sickness", func() { w.run(10 * time.Minute) })

	w.put(shared, hangs)
	w.run(2 * time.Minute)
	w.nodes[0].sick, w.nodes[1].drained = false, false
	w.run(5 * time.Minute)
	w.noneStaysOut()
}

func canary(w *world) {
	w.always = w.atMostOneIsOut
	own := w.nodes[2].prefixes[1]
	w.costs(2, "a bad override", func() {
		w.put(own, exits)
		w.run(time.Minute)
	})
	w.hasHalted(w.nodes[2].address)
	value := w.put(shared, good)
	w.run(w.rolloutTime())
	if len(w.ran[value]) != len(w.nodes)-1 {
		w.fail("the failure of a canary has stopped the others")
	}
	for _, override := range []string{good + " #canary", ""} {
		w.costs(1, "the begin or the end of an override", func() {
			w.write(own, override)
			w.reachesAll()
		})
	}
}

// newPassword comes before the database knows it. Then the old one stops working.
func newPassword(w *world) {
	w.password = w.nodes[0].value
	value := w.put(shared, good)
	w.run(2 * time.Minute)
	w.noneStaysOut()
	w.hasHalted("not healthy")
	w.password = value
	w.reachesAll()

	w.run(2 * probation)
	w.password = good + " #next" // now the database comes first
	w.run(time.Minute)
	w.write(shared, w.password)
	if !w.runUntil(15*time.Second, w.allRunTheNewest) {
		w.fail("sick instances wait for each other")
	}
}

func deadlyForTheMachine(w *world) {
	w.always = w.atMostOneIsOut
	value := w.put(shared, kills)
	w.run(5 * time.Minute)
	w.reachesAtMost(1, value)
	w.noneStaysOut()
	w.hasHalted("has vanished twice")
}

// lostForGood lasts longer than the record of the machine.
func lostForGood(w *world) {
	value := w.put(shared, hangs)
	w.run(10 * time.Second)
	for n := range w.ran[value] {
		n.crash(24 * time.Hour)
	}
	w.run(roster.Retention + 5*time.Minute)
	w.reachesAtMost(1, value)
	w.hasHalted("has vanished")
	if len(w.roster().Entries) != len(w.nodes)-1 {
		w.fail("the record of the lost machine stays")
	}
}

func outages(w *world) {
	w.costs(0, "an outage", func() {
		w.setDown(true)
		w.run(5 * time.Minute)
		w.setDown(false)
		w.nodes[0].cutOff = true
		w.run(time.Minute)
		w.nodes[0].cutOff = false
		w.restore(w.data, true)
		w.run(time.Minute)
	})
	for range 4 { // at any moment of a rollout
		w.put(shared, good)
		w.run(time.Duration(w.rand.IntN(250)) * tick)
		w.setDown(true)
		w.run(time.Minute)
		if w.count((*node).works) < len(w.nodes) {
			w.fail("a program stays stopped in an outage")
		}
		w.setDown(false)
		w.reachesAll()
	}
}

func powerCut(w *world) {
	w.put(shared, good)
	w.run(time.Duration(w.rand.IntN(250)) * tick)
	w.setDown(true)
	for _, n := range w.nodes {
		n.crash(time.Second)
	}
	w.run(5 * time.Second)
	if w.count((*node).works) < len(w.nodes) {
		w.fail("a program waits for the store")
	}
	w.setDown(false)
	w.reachesAll()
}

// deploy stops each instance right after a change, before its probation is over.
func deploy(w *world) {
	w.put(shared, good)
	w.reachesAll()
	w.costs(len(w.nodes), "a deploy", func() {
		for _, n := range w.nodes {
			n.step(StopAsked{})
		}
		w.run(time.Minute)
	})
	w.reachesAll()
}

func TestNights(t *testing.T) {
	for name, night := range map[string]func(*world){
		"good changes": goodChanges, "bad settings": badSettings, "a slow poison": slowPoison,
		"unrest while halted": unrestWhileHalted, "sick and drained": sickAndDrained,
		"a canary": canary, "a new password": newPassword, "outages": outages,
		"deadly for the machine": deadlyForTheMachine, "a power cut": powerCut, "a deploy": deploy,
		"a partial refill": partialRefill, "an older backup": olderBackup,
		"hidden deletions": hiddenDeletions,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(6) {
				w := serving(seed, 3+int(seed))
				night(w)
				w.check(t, "seed", seed)
			}
		})
	}
}

func TestAnUndoDuringTheDelayKeepsTheProgram(t *testing.T) {
	w := serving(0, 1)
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
	for at := time.Duration(0); at < 20*time.Second; at += 3 * tick {
		w := serving(0, 2)
		n := w.nodes[0]
		w.put(shared, good)
		w.run(at)
		n.step(StopAsked{})
		for n.in != nil {
			w.run(tick)
		}
		require.False(t, n.listed(), at)
		require.Empty(t, n.value, at)
		require.Equal(t, roster.CauseStopped, w.roster().Find(n.address).Cause, at)
		w.nodes = w.nodes[1:]
		w.reachesAll()
		w.check(t, at)
	}
}

func TestTheListFollowsTheHealth(t *testing.T) {
	w := serving(0, 1)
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
	lostForGood(w)
	w.check(t)
}

func TestAProgramWithoutAService(t *testing.T) {
	w := serving(0, 2, func(w *world) { w.solo = true })
	for _, kind := range []string{exits, exitsLate} {
		w.costs(2*len(w.nodes), kind, func() {
			w.put(shared, kind)
			w.run(5 * time.Minute)
		})
		w.noneStaysOut()
	}
	w.nodes[0].crash(time.Second)
	w.run(time.Minute)
	w.noneStaysOut()
	powerCut(w)
	w.check(t)
}

// callsOfARollout also checks that idle instances make no call.
func callsOfARollout(t *testing.T, instances int) float64 {
	w := serving(1, instances)
	before := w.calls
	w.run(5 * time.Minute)
	require.Equal(t, before, w.calls, "idle instances")

	w.always = w.atMostOneIsOut
	w.put(shared, good)
	w.reachesAll()
	w.run(2 * probation)
	w.check(t)
	return float64(w.calls-before) / float64(instances)
}

func TestCallsGrowLinearly(t *testing.T) {
	require.InEpsilon(t, callsOfARollout(t, 5), callsOfARollout(t, 50), 0.1)
}

// randomNight mixes all faults. Then they end, and the service has to recover by itself.
func randomNight(w *world) {
	kinds := []string{good, good, good, exits, hangs, sickens, exitsLate, kills, tooLarge}
	backup := w.clone()
	for range 30 {
		n := w.nodes[w.rand.IntN(len(w.nodes))]
		switch w.rand.IntN(18) {
		case 0, 1, 2:
			w.put(n.prefixes[w.rand.IntN(len(n.prefixes))], kinds[w.rand.IntN(len(kinds))])
		case 3: // an undo
			all := w.history[shared]
			w.write(shared, string(all[max(0, len(all)-2)].Value))
		case 4:
			n.crash(time.Duration(w.rand.IntN(30)) * time.Second)
		case 5:
			n.crash(time.Second)
			n.disk = Fallbacks{}
		case 6:
			n.sick = !n.sick
		case 7:
			n.drained = !n.drained
		case 8:
			w.loseLeases(n)
		case 9:
			n.cutOff = !n.cutOff
		case 10:
			w.setDown(!w.down && w.rand.IntN(2) == 0)
		case 11:
			w.compacted = w.revision
		case 12:
			backup = w.clone()
		case 13:
			w.restore(backup, w.rand.IntN(2) == 0)
		case 14:
			n.step(StopAsked{})
		case 15:
			if !n.checkAt.IsZero() {
				n.exitProgram()
			}
		case 16:
			w.empty()
			w.put(shared, good)
		case 17:
			w.confirm(n.prefixes...)
		}
		w.run(time.Duration(w.rand.IntN(150)) * tick)
	}

	w.setDown(false)
	for _, n := range w.nodes {
		n.sick, n.cutOff, n.drained = false, false, false
	}
	w.run(maxStartTimeout + 2*w.rolloutTime())
	w.noneStaysOut()
	if w.count(func(n *node) bool { return n.helpless }) == 0 {
		if p := w.progress(); p.Err == nil && (!p.Complete() || !w.allRunTheNewest()) {
			w.fail("the rollout neither ends nor says why: %+v", p)
		}
		w.costs(0, "a calm time", func() { w.run(2 * probation) })
	}

	w.put(shared, good)
	for _, n := range w.nodes {
		for _, own := range n.prefixes[1:] {
			w.write(own, "")
		}
	}
	w.run(3 * time.Minute) // an instance that had no good settings may crash a few more times
	for _, n := range w.nodes {
		if n.in != nil && n.in.newest.LacksKeys() && w.lists > 0 {
			w.confirm(n.prefixes...)
		}
	}
	w.reachesAll()
}

func TestRandomNights(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := serving(seed, 1+int(seed%7))
			randomNight(w)
			w.check(t, "-rollout.seed", seed)
		})
	}
}

func TestASeedRepeatsExactly(t *testing.T) {
	a, b := serving(5, 5), serving(5, 5)
	randomNight(a)
	randomNight(b)
	require.Equal(t, a.log, b.log)
}
