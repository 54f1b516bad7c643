//go:build long

package machine

import (
	"flag"
	"testing"
)

var (
	twinSeeds = flag.Int("twins.seeds", 4, "how many seeds TestTwinsWithManySeeds runs")
	twinSeed  = flag.Int("twins.seed", 100, "the first of these seeds")
)

func TestTwinsWithManySeeds(t *testing.T) { runTwins(t, *twinSeed, *twinSeed+*twinSeeds, 60) }
