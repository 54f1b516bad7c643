package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

func TestACheckpointThatIsNotInTheLogClosesNoLease(t *testing.T) {
	d := NewDeadlines()
	d.grant(0, lease.Lease{ID: 1, TTL: 60})
	_, checkpoints := d.Tick(sec(10), noKeys)
	require.Equal(t, []Checkpoint{{1, 50}}, checkpoints)
	requireRenewal(t, d, sec(10), 60, true)
	d.Dropped(append(checkpoints, Checkpoint{ID: 2, RemainingSeconds: 5}))
	requireRenewal(t, d, sec(10), 60, false)

	// Beside an etcd, a checkpoint takes the remaining time back. That is no new promise.
	d.BesideEtcd = true
	_, checkpoints = d.Tick(sec(45), noKeys)
	require.Equal(t, []Checkpoint{{1, 0}}, checkpoints)
	requireRenewal(t, d, sec(45), 60, false)
	d.Dropped(checkpoints)

	d.BesideEtcd = false
	_, checkpoints = d.Tick(sec(80), noKeys)
	require.Len(t, checkpoints, 1)
	requireRenewal(t, d, sec(80), 60, true)
}

func TestTheCheckpointsOfANewTermWaitLongerForMoreLeases(t *testing.T) {
	d := NewDeadlines()
	for id := range int64(2 * checkpointRate) {
		d.grant(0, lease.Lease{ID: id + 1, TTL: 600})
	}
	d.applied(sec(10), machine.LeaseTermBegan, lease.Lease{})
	require.False(t, d.Due(sec(11.9)))
	require.True(t, d.Due(sec(12)))
}

func TestGroupsOfRevokesGrowOnlyIfTheyAreSlow(t *testing.T) {
	d := NewDeadlines()
	d.Pace(sec(0.001))
	require.Equal(t, MinRevokes, d.group)
	d.Pace(sec(0.003))
	require.Equal(t, revokeRate*3/1000, d.group)
}
