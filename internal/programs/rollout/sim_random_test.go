package rollout_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/rollout"
)

var (
	firstSeed = flag.Uint64("rollout.seed", 0, "the first seed of TestRandomNights")
	seeds     = flag.Uint64("rollout.seeds", 40, "the number of its seeds")
)

// accident does one thing of a kind.
func (w *world) accident(kind int, backup *data) {
	kinds := []string{good, good, good, exits, hangs, sickens, exitsLate, kills, usesAll, refused}
	n := w.nodes[w.rand.IntN(len(w.nodes))]
	prefix := n.prefixes[w.rand.IntN(len(n.prefixes))]
	switch all := w.versions[prefix+"value"]; {
	case w.broken != nil:
	case kind <= 7 && w.down: // these need the cluster
	case kind <= 1:
		w.note("put %s %s", prefix, w.put(prefix, kinds[w.rand.IntN(len(kinds))]))
	case kind == 2 && len(all) > 0:
		w.note("undo %s", prefix)
		if value := string(all[max(0, len(all)-2)].Value); value != "" || prefix != shared {
			w.write(prefix, value)
		}
	case kind == 3:
		w.note("retry")
		w.retry()
	case kind == 4:
		w.note("compact")
		w.compacted = w.revision
	case kind == 5:
		w.restore(*backup, w.rand.IntN(2) == 0)
	case kind == 6:
		w.restore(emptyData(), false)
		w.note("put %s", w.put(shared, good))
	case kind == 7:
		w.loseLeases(n)
	case kind == 8:
		n.crash(time.Duration(w.rand.IntN(30)) * time.Second)
	case kind == 9:
		n.crash(time.Second)
		n.disk = rollout.Copy{}
	case kind == 10:
		n.sick = !n.sick
		w.note("%s is sick: %v", n.name, n.sick)
	case kind == 11:
		n.drained = !n.drained
	case kind == 12:
		n.cutOff = !n.cutOff
		w.note("%s is cut off: %v", n.name, n.cutOff)
	case kind == 13:
		w.setDown(!w.down && w.rand.IntN(2) == 0)
		w.note("the cluster is down: %v", w.down)
	case kind == 14:
		*backup = w.backup()
	case kind == 15:
		w.note("stop %s", n.name)
		n.stop(time.Duration(w.rand.IntN(20)) * time.Second)
	case kind == 16 && !n.checkAt.IsZero():
		w.note("the program of %s exits", n.name)
		n.exitProgram()
	case kind == 17:
		w.databaseDown = !w.databaseDown
		w.note("the database is down: %v", w.databaseDown)
	case kind == 18:
		w.note("stop all")
		for _, n := range w.nodes {
			n.stop(10 * time.Second)
		}
	}
}

// randomNight mixes some kinds of accidents. Then they end, and the service has to recover by
// itself. In the morning, a person repairs the rest.
func randomNight(w *world) {
	kinds := append(w.rand.Perm(19)[:2+w.rand.IntN(8)], 0)
	backup := w.backup()
	for range 5 + w.rand.IntN(25) {
		w.accident(kinds[w.rand.IntN(len(kinds))], &backup)
		w.someTime([]int{30, 150, 700}[w.rand.IntN(3)])
	}

	w.note("the accidents end")
	w.setDown(false)
	w.databaseDown = false
	for _, n := range w.nodes {
		n.sick, n.cutOff, n.drained = false, false, false
	}
	w.run(5 * time.Minute)
	w.checkMorning()

	w.note("a person repairs it all")
	w.put(shared, good)
	for _, n := range w.nodes {
		for _, own := range n.prefixes[1:] {
			w.write(own, "")
		}
	}
	for range 2 { // the last program with the old settings may fail only after the change
		w.run(2 * time.Minute)
		w.retry()
	}
	w.run(10 * time.Minute) // a start may have that long
	w.reachesAll()
}

func randomWorld(seed uint64, instances int) *world {
	return serving(seed, instances,
		func(w *world) { w.exitsIfBroken, w.isEtcd = seed%2 == 1, seed%5 == 4 })
}

func TestRandomNights(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := randomWorld(seed, 1+int(seed%9))
			randomNight(w)
			w.check(t, "-rollout.seed", seed)
		})
	}
}

// TestRandomSettings has no other fault, so at most one wave is out at any time.
func TestRandomSettings(t *testing.T) {
	kinds := []string{good, good, exits, hangs, refused}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		w := serving(seed, 2+int(seed%8))
		w.always = w.atMostOneWaveIsOut
		for range 25 {
			n := w.nodes[w.rand.IntN(len(w.nodes))]
			prefix := n.prefixes[w.rand.IntN(len(n.prefixes))]
			switch all := w.versions[prefix+"value"]; {
			case w.broken != nil:
			case w.rand.IntN(4) > 0:
				w.note("put %s %s", prefix, w.put(prefix, kinds[w.rand.IntN(len(kinds))]))
			case len(all) > 0: // an undo, or the same value again
				w.write(prefix, string(all[max(0, len(all)-1-w.rand.IntN(2))].Value))
			}
			w.someTime(200)
		}
		w.run(3 * time.Minute)
		w.allServe()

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

func TestASeedRepeatsExactly(t *testing.T) {
	a, b := randomWorld(5, 5), randomWorld(5, 5)
	randomNight(a)
	randomNight(b)
	require.Equal(t, a.log, b.log)
}
