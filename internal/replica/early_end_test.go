package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

var termBegan = []machine.LeaseEvent{{What: machine.LeaseTermBegan}}

// The leader goes on renewing the lease in its memory while the follower restarts.
func TestAFollowerThatStartsTakesALeaseWithoutACheckpointForOpen(t *testing.T) {
	d := NewDeadlines()
	stored := []lease.Lease{{ID: 1, TTL: 10}, {ID: 2, TTL: 10, RemainingSeconds: 9}}
	d.Reset(0, slices.Values(stored), false)
	d.Follow(sec(8), termBegan, false)
	open, _ := d.Remaining(sec(8), 1)
	require.Equal(t, sec(10), open)
	closed, _ := d.Remaining(sec(8), 2)
	require.Equal(t, sec(1), closed)
}

// The last etcd has led, and has become a cairn before the next term begins.
func TestTheFirstTermWithoutAnEtcdProlongsClosedLeases(t *testing.T) {
	r := twoMembers(t)
	beginTerm := func(now time.Duration, term uint64) time.Duration {
		r.followLeases(now, termBegan)
		r.termBegan(now, term)
		left, _ := r.shared.deadlines.Remaining(now, 1)
		return left
	}
	r.shared.deadlines.grant(0, lease.Lease{ID: 1, TTL: 10, RemainingSeconds: 5})
	r.Peers([]PeerState{{ID: 2, Etcd: true}})
	r.scanLeases(0)
	r.Peers([]PeerState{{ID: 2, Cairn: true}})
	require.Equal(t, sec(10), beginTerm(sec(1), 2))
	require.Equal(t, sec(9), beginTerm(sec(2), 3), "only the first term does that")
}
