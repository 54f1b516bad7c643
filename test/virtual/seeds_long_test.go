//go:build long

package virtual_test

import "testing"

func init() { fixedSeeds = 20 }

// The leader's database stalls for almost 3 s, applies a few entries, and stalls again.
func TestWatchesLeaveADatabaseThatStallsTwice(t *testing.T) {
	check(t, draw(1727874720))
}
