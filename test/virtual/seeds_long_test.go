//go:build long

package virtual_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func init() { fixedSeeds = 20 }

// The leader's database stalls for almost 3 s, applies a few entries, and stalls again.
func TestWatchesLeaveADatabaseThatStallsTwice(t *testing.T) {
	p := draw(1727874720)
	require.Equal(t, "slow-database of the leader for 20s", p.faults[2].String(),
		"draw has changed, so this seed has lost its fault")
	check(t, p)
}
