//go:build long

package rollout

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFiveHundredInstances(t *testing.T) {
	require.InEpsilon(t, callsOfARollout(t, 50), callsOfARollout(t, 500), 0.1)

	w := serving(2, 500)
	unrestWhileHalted(w)
	value := w.put(shared, sickens)
	w.run(5 * probation)
	w.reachesAtMost(2, value)
	w.noneStaysOut()
	w.check(t)
}

func TestManyRandomNights(t *testing.T) {
	for seed := uint64(1200); seed < 1300; seed++ {
		w := serving(seed, 1+int(seed%20))
		randomNight(w)
		w.check(t, "seed", seed)
	}
}
