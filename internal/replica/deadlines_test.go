package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func sec(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func (d *Deadlines) applied(now time.Duration, what machine.LeaseChange, l lease.Lease) {
	d.Follow(now, []machine.LeaseEvent{{Lease: l, What: what}}, false)
}

func (d *Deadlines) grant(now time.Duration, l lease.Lease) {
	d.applied(now, machine.LeaseGranted, l)
}

// requireRenewal renews lease 1.
func requireRenewal(t *testing.T, d *Deadlines, now time.Duration, ttl int64, needsLog bool) {
	t.Helper()
	got, closed := d.Renew(now, 1)
	require.Equal(t, ttl, got)
	require.Equal(t, needsLog, closed)
}

func TestLeaseIsRevokedWhenItsTimeIsOver(t *testing.T) {
	d := NewDeadlines()
	d.grant(sec(10), lease.Lease{ID: 1, TTL: 5})
	left, ok := d.Remaining(sec(12), 1)
	require.True(t, ok)
	require.Equal(t, sec(3), left)
	revoke, _ := d.Tick(sec(14.9), noKeys)
	require.Empty(t, revoke)
	revoke, _ = d.Tick(sec(15), noKeys)
	require.Equal(t, []int64{1}, revoke)
	// The proposal may be lost: it is made again, but not all the time.
	revoke, _ = d.Tick(sec(15.5), noKeys)
	require.Empty(t, revoke)
	revoke, _ = d.Tick(sec(15)+revokeRetry, noKeys)
	require.Equal(t, []int64{1}, revoke)
	requireRenewal(t, d, sec(23), wire.LeaseEnding, false)
	d.applied(sec(23), machine.LeaseRevoked, lease.Lease{ID: 1})
	d.applied(sec(23), machine.LeaseRevoked, lease.Lease{ID: 1})
	require.Zero(t, d.Len())
	revoke, _ = d.Tick(sec(1000), noKeys)
	require.Empty(t, revoke)
	requireRenewal(t, d, sec(1000), 0, false)
	_, ok = d.Remaining(0, 1)
	require.False(t, ok)
}

func TestRenewalGivesTheWholeTimeAgain(t *testing.T) {
	d := NewDeadlines()
	d.grant(0, lease.Lease{ID: 1, TTL: 10})
	for now := 9.0; now < 100; now += 9 {
		revoke, _ := d.Tick(sec(now), noKeys)
		require.Empty(t, revoke, now)
		requireRenewal(t, d, sec(now), 10, true)
	}
	revoke, _ := d.Tick(sec(108.9), noKeys)
	require.Empty(t, revoke)
	revoke, _ = d.Tick(sec(109), noKeys)
	require.Equal(t, []int64{1}, revoke)
}

func TestExpiredTogetherAreRevokedInOrderAndInBounds(t *testing.T) {
	d := NewDeadlines()
	const n = 3*MinRevokes + 10
	for i := range int64(n) {
		d.grant(0, lease.Lease{ID: (i * 7919) % n, TTL: 2})
	}
	var all []int64
	for range 4 {
		revoke, _ := d.Tick(sec(2), noKeys)
		require.LessOrEqual(t, len(revoke), MinRevokes)
		require.True(t, slices.IsSorted(revoke))
		all = append(all, revoke...)
	}
	require.Len(t, all, n)
	revoke, _ := d.Tick(sec(2), noKeys)
	require.Empty(t, revoke)
}

func noKeys(int64, int) int { return 0 }

// Leases with many keys end in smaller groups, because other writes wait for a whole group.
func TestRevokesAreBoundedByKeys(t *testing.T) {
	d := NewDeadlines()
	keys := []int{400, 400, 400, 50_000, 1, 1}
	for id := range keys {
		d.grant(0, lease.Lease{ID: int64(id), TTL: 2})
	}
	for _, want := range [][]int64{{0, 1, 2}, {3}, {4, 5}} {
		revoke, _ := d.Tick(sec(2), func(id int64, limit int) int { return min(keys[id], limit) })
		require.Equal(t, want, revoke)
	}
}

func TestLeaseThatNobodyRenewsIsCheckpointed(t *testing.T) {
	d := NewDeadlines()
	d.grant(0, lease.Lease{ID: 1, TTL: 320})
	var at []float64
	var left []int64
	for now := 0.0; now < 60; now += 0.5 {
		_, cps := d.Tick(sec(now), noKeys)
		for _, c := range cps {
			at, left = append(at, now), append(left, c.RemainingSeconds)
			d.applied(sec(now), machine.LeaseCheckpointed,
				lease.Lease{ID: 1, TTL: 320, RemainingSeconds: c.RemainingSeconds})
		}
	}
	require.Equal(t, []float64{10, 20, 30, 40, 50}, at)
	require.Equal(t, []int64{310, 300, 290, 280, 270}, left)

	// Its renewal has to take the checkpoint back; once that is applied, the next one need not.
	requireRenewal(t, d, sec(60), 320, true)
	d.applied(sec(60), machine.LeaseRenewed, lease.Lease{ID: 1, TTL: 320})
	// One that is renewed within half of its TTL costs nothing.
	for now := 61.0; now < 2000; now += 159 {
		_, cps := d.Tick(sec(now), noKeys)
		require.Empty(t, cps)
		requireRenewal(t, d, sec(now), 320, false)
	}
}

func TestCheckpointsCarryDeadlinesOverARestart(t *testing.T) {
	old := NewDeadlines()
	old.grant(0, lease.Lease{ID: 1, TTL: 100})
	old.grant(0, lease.Lease{ID: 2, TTL: 100})
	left := map[int64]int64{}
	for now := 0.0; now <= 50; now += 0.5 {
		_, cps := old.Tick(sec(now), noKeys)
		for _, c := range cps {
			left[c.ID] = c.RemainingSeconds
		}
	}
	table := []lease.Lease{{ID: 1, TTL: 100, RemainingSeconds: left[1]}, {ID: 2, TTL: 100}}
	fresh := NewDeadlines()
	fresh.Reset(sec(7), func(fn func(lease.Lease) bool) {
		for _, l := range table {
			if !fn(l) {
				return
			}
		}
	}, false)
	rest, _ := fresh.Remaining(sec(7), 1)
	require.InDelta(t, 50, rest.Seconds(), 4) // the interval between checkpoints
	require.GreaterOrEqual(t, rest.Seconds(), 50.0, "a restart never ends a lease early")
	rest, _ = fresh.Remaining(sec(7), 2)
	require.Equal(t, sec(100), rest)

}

func TestCheckpointsAreBoundedAndAtLeastASecondApart(t *testing.T) {
	d := NewDeadlines()
	for i := range int64(2*MaxCheckpoints + 1) {
		d.grant(0, lease.Lease{ID: i, TTL: 20})
	}
	seen := map[int64]int{}
	for range 5 {
		_, cps := d.Tick(minSilence, noKeys)
		require.LessOrEqual(t, len(cps), MaxCheckpoints)
		for _, c := range cps {
			seen[c.ID]++
		}
	}
	require.Len(t, seen, 2*MaxCheckpoints+1)
	for id, n := range seen {
		require.Equal(t, 1, n, id)
	}
}

func TestLongestTTLDoesNotOverflow(t *testing.T) {
	d := NewDeadlines()
	d.grant(sec(3600*24*365*5), lease.Lease{ID: 1, TTL: lease.MaxTTL})
	left, _ := d.Remaining(sec(3600*24*365*5), 1)
	require.Equal(t, time.Duration(lease.MaxTTL)*time.Second, left)
	revoke, _ := d.Tick(sec(3600*24*365*6), noKeys)
	require.Empty(t, revoke)
}

func TestATermProlongsOnlyOpenLeasesAndClosesThem(t *testing.T) {
	d := NewDeadlines()
	for id := range int64(3) {
		d.grant(0, lease.Lease{ID: id, TTL: 60})
	}
	// The leader has renewed leases 0 and 2 in its memory for long.
	d.applied(sec(40), machine.LeaseCheckpointed, lease.Lease{ID: 1, TTL: 60, RemainingSeconds: 20})
	d.applied(sec(45), machine.LeaseCheckpointed, lease.Lease{ID: 2, TTL: 60, RemainingSeconds: 30})
	d.applied(sec(46.5), machine.LeaseCheckpointed,
		lease.Lease{ID: 2, TTL: 60, RemainingSeconds: 29})
	for _, now := range []time.Duration{sec(50), sec(50.3), sec(51)} {
		d.applied(now, machine.LeaseTermBegan, lease.Lease{})
		for id, ends := range []time.Duration{sec(110), sec(60), sec(75)} {
			left, _ := d.Remaining(now, int64(id))
			require.Equal(t, ends-now, left, id)
		}
	}
	requireRenewal(t, d, sec(51), 60, true)
	_, cps := d.Tick(sec(52), noKeys)
	require.Equal(t, []Checkpoint{{0, 58}, {2, 23}}, cps, "a member that restarts needs them")
}

// One apply job can hold the end of a term and the beginning of the next one.
func TestARenewalAfterTheFirstEntryOfATermOpensTheLease(t *testing.T) {
	d, l := NewDeadlines(), lease.Lease{ID: 1, TTL: 10}
	term := machine.LeaseEvent{What: machine.LeaseTermBegan}
	d.Follow(0, []machine.LeaseEvent{{Lease: l}, term, {Lease: l, What: machine.LeaseRenewed}},
		false)
	d.Follow(sec(100), []machine.LeaseEvent{term}, false)
	left, _ := d.Remaining(sec(100), 1)
	require.Equal(t, sec(10), left)
}

// A renewal is held up until the leader has asked for the end of the lease. It comes first in the
// log, but the revoke can still take effect, however late.
func TestLeaseWhoseEndIsAskedForIsNotRenewed(t *testing.T) {
	d, l := NewDeadlines(), lease.Lease{ID: 1, TTL: 10}
	d.grant(0, l)
	revoke, _ := d.Tick(sec(16), noKeys)
	require.Equal(t, []int64{1}, revoke)
	d.applied(sec(16), machine.LeaseRenewed, l)
	requireRenewal(t, d, sec(17), wire.LeaseEnding, false)
	requireRenewal(t, d, sec(16)+revokeRetry, wire.LeaseEnding, false)
	revoke, _ = d.Tick(sec(16)+revokeRetry, noKeys)
	require.Equal(t, []int64{1}, revoke)
	d.applied(sec(24), machine.LeaseTermBegan, lease.Lease{}) // the revokes are lost
	requireRenewal(t, d, sec(24), 10, true)
}

// While a renewal waits for its round, a revoke or a checkpoint with little time could come behind
// it.
func TestNothingOvertakesARenewal(t *testing.T) {
	d := NewDeadlines()
	d.grant(0, lease.Lease{ID: 1, TTL: 10})
	d.Tick(sec(9.4), noKeys)
	requireRenewal(t, d, sec(9.5), 10, true)
	for now := 9.5; now < 14.5; now += 0.5 {
		revoke, cps := d.Tick(sec(now), noKeys)
		require.Empty(t, revoke)
		require.Empty(t, cps)
	}
}

// The healed database shows neither the checkpoint under way, nor that the term has closed a lease.
func TestAHealedLeaderKeepsWhatItKnows(t *testing.T) {
	d, l := NewDeadlines(), lease.Lease{ID: 1, TTL: 10}
	d.grant(0, l)
	_, checkpoints := d.Tick(sec(5), noKeys)
	require.Len(t, checkpoints, 1)
	d.Reset(sec(5), slices.Values([]lease.Lease{l, {ID: 2, TTL: 10}}), true)
	d.applied(sec(5), machine.LeaseRenewed, l)
	requireRenewal(t, d, sec(5), 10, true)
	_, closed := d.Renew(sec(5), 2)
	require.True(t, closed, "the other members may have closed a lease that was missing here")
}

// Beside an etcd no lease may have a remaining time in the log, and one that has is renewed once.
func TestCheckpointsBesideAnEtcd(t *testing.T) {
	d := NewDeadlines()
	d.grant(0, lease.Lease{ID: 1, TTL: 100})
	d.grant(0, lease.Lease{ID: 2, TTL: 100, RemainingSeconds: 90})
	d.BesideEtcd = true
	var got []Checkpoint
	for now := time.Duration(0); now < 80*time.Second; now += time.Second {
		revoke, checkpoints := d.Tick(now, noKeys)
		require.Empty(t, revoke)
		got = append(got, checkpoints...)
	}
	require.Equal(t, []Checkpoint{{ID: 2}}, got)
	d.BesideEtcd = false
	_, got = d.Tick(85*time.Second, noKeys)
	require.Equal(t, []Checkpoint{{1, 15}, {2, 5}}, got)
}

func TestATermAfterAnEtcdProlongsClosedLeases(t *testing.T) {
	d := NewDeadlines()
	d.grant(0, lease.Lease{ID: 1, TTL: 10, RemainingSeconds: 5})
	d.Follow(sec(4), []machine.LeaseEvent{{What: machine.LeaseTermBegan}}, true)
	left, _ := d.Remaining(sec(4), 1)
	require.Equal(t, sec(10), left)
}

func TestCheckpointsOfLeasesGrantedAtOtherTimesShareATick(t *testing.T) {
	d := NewDeadlines()
	for i := range int64(5) {
		d.grant(time.Duration(i+1)*checkpointStep/5, lease.Lease{ID: i, TTL: 20})
	}
	require.False(t, d.Due(minSilence+checkpointStep-1))
	_, checkpoints := d.Tick(minSilence+checkpointStep, noKeys)
	require.Len(t, checkpoints, 5)
}

// A slow disk applies a renewal after the next checkpoint was proposed.
func TestAnEarlierRenewalDoesNotHideACheckpoint(t *testing.T) {
	d, l := NewDeadlines(), lease.Lease{ID: 1, TTL: 4}
	now := 3 * time.Second
	d.grant(0, l)
	_, checkpoints := d.Tick(now, nil)
	require.Len(t, checkpoints, 1)
	d.applied(now, machine.LeaseRenewed, l)
	requireRenewal(t, d, now, 4, true)
	d.applied(now, machine.LeaseCheckpointed, lease.Lease{ID: 1, TTL: 4, RemainingSeconds: 1})
	d.applied(now, machine.LeaseRenewed, l)
	requireRenewal(t, d, now, 4, false)
}

func TestRenewalsDoNotWaitForADroppedCheckpoint(t *testing.T) {
	d, l := NewDeadlines(), lease.Lease{ID: 1, TTL: 4}
	now := 3 * time.Second
	d.grant(0, l)
	_, checkpoints := d.Tick(now, nil)
	d.Dropped(checkpoints)
	d.applied(now, machine.LeaseRenewed, l)
	requireRenewal(t, d, now, 4, false)
}
