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

// Large puts leave the old leader, whose log is slow, so far behind that it often gets a snapshot.
func TestASlowMemberInstallsASnapshotBesideItsClients(t *testing.T) {
	p := draw(3964395499)
	require.Equal(t, "slow-log of the leader for 20s", p.faults[2].String(),
		"draw has changed, so this seed has lost its fault")
	check(t, p)
}
