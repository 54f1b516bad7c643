package robustness

import (
	"math/rand"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/failpoint"
	"go.etcd.io/etcd/tests/v3/robustness/scenarios"
)

// failures lists the failures that can be caused from outside of a member's process.
var failures = []failpoint.Failpoint{
	failpoint.KillFailpoint,
	failpoint.BlackholePeerNetwork,
	failpoint.DelayPeerNetwork,
	failpoint.MemberReplace,
	failpoint.DropPeerNetwork,
	frozen,
	down,
}

// plan returns the scenario of round n. Eight consecutive rounds contain each failure of a cluster
// of three members, and a killed single member. 32 rounds combine each failure with each kind of
// traffic. It seeds the global source of math/rand, from which the suite draws.
func plan(t *testing.T, n int) scenarios.TestScenario {
	//lint:ignore SA1019 the suite takes no other source
	rand.Seed(*seed<<20 + int64(n))
	kinds := scenarios.Exploratory(t)
	for i := range kinds { // the suite has drawn these options with a seed from the clock
		c := &kinds[i].Cluster.ServerConfig
		times := pick([2]uint{29, 271}, [2]uint{101, 521}, [2]uint{100, 2000}, [2]uint{100, 1000})
		c.TickMs, c.ElectionMs = times[0], times[1]
		c.SnapshotCount = pick[uint64](50, 100, 1000)
		c.SnapshotCatchUpEntries = pick[uint64](100, 5000)
		c.CompactionBatchLimit = pick(10, 100, 1000)
	}
	// the first half of the traffic runs against one member, the second half against three
	traffics := len(kinds) / 2
	require.Equal(t, 4, traffics)
	if n%8 == 7 {
		s := kinds[n/8%traffics]
		s.Failpoint = failpoint.KillFailpoint
		return s
	}
	k := n - n/8
	s := kinds[traffics+k%traffics]
	s.Failpoint = failures[k%len(failures)]
	if _, ok := s.Failpoint.(*outage); ok {
		s.Cluster.ServerConfig.SnapshotCatchUpEntries = keptEntries
	}
	return s
}

func pick[T any](of ...T) T { return of[rand.Intn(len(of))] }

func TestPlan(t *testing.T) {
	seen := map[string]bool{}
	for n := range 32 {
		s := plan(t, n)
		seen[s.Name+s.Failpoint.Name()] = true
	}
	require.Len(t, seen, 32)
}
