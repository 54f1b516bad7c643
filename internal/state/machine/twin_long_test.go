//go:build long

package machine

import "testing"

func TestTwinsWithManySeeds(t *testing.T) { runTwins(t, 100, 130, 60) }
