//go:build long

package rollout_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFiveHundredInstances(t *testing.T) {
	few, _ := costOfARollout(t, 50)
	many, took := costOfARollout(t, 500)
	require.Less(t, many, 1.1*few)
	require.Less(t, took, 55*time.Second)

	w := serving(2, 500)
	value := w.put(shared, exits)
	w.run(time.Minute)
	w.reachesAtMost(1, value)
	value = w.put(shared, sickens)
	w.run(2 * time.Minute)
	w.reachesAtMost(1+2*125, value)
	w.allServe()
	w.hasHalted("not healthy")
	w.check(t)
}

func TestManyRandomNights(t *testing.T) {
	for seed := uint64(1200); seed < 1260; seed++ {
		w := randomWorld(seed, 1+int(seed%20))
		randomNight(w)
		w.check(t, "seed", seed)
	}
}
