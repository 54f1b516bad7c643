//go:build long

package machine

import (
	"flag"
	"testing"
)

var twinSeeds = flag.Int("twins.seeds", 4, "how many seeds TestTwinsWithManySeeds runs")

func TestTwinsWithManySeeds(t *testing.T) { runTwins(t, 100, 100+*twinSeeds, 60) }
