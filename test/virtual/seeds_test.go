package virtual_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/test/virtual"
)

var (
	firstSeed = flag.Uint64("virtual.seed", 1, "the first seed")
	seedCount = flag.Uint64("virtual.seeds", 0, "the number of seeds; 0 stands for the fixed ones")
	searchFor = flag.Duration("virtual.for", 0, "run further seeds until this time is over")
)

// fixedSeeds is larger with the build tag long.
var fixedSeeds uint64 = 1

func TestSeeds(t *testing.T) {
	count := *seedCount
	if count == 0 {
		count = fixedSeeds
	}
	began := time.Now() // real time: the budget of a search decides no result
	for seed := *firstSeed; seed < *firstSeed+count || time.Since(began) < *searchFor; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			check(t, draw(seed))
			if t.Failed() {
				t.Logf("to repeat it: go test ./test/virtual -run Seeds -virtual.seed %d "+
					"-virtual.seeds 1 -count 10", seed)
			}
		})
	}
}

// check carries out a plan, and fails the test for each rule that is broken.
func check(t *testing.T, p plan) (r record) {
	t.Log(p)
	virtual.TestOnCores(t, p.cores, func(t *testing.T) { r = carryOut(t, p) })
	seen := map[finding]int{}
	for _, f := range judge(p, r) {
		kind := finding{rule: f.rule, fault: f.fault, what: f.what}
		if seen[kind]++; seen[kind] == 1 {
			t.Error(f)
		}
	}
	return r
}
