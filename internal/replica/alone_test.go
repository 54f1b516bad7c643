package replica_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// After a crash, the lease would get only the time of its checkpoint.
func TestAMemberThatIsAloneRenewsAClosedLeaseThroughTheLog(t *testing.T) {
	s, a := newCluster(t, 1)
	inMemory := func() bool {
		_, ok := a.r.Shared().RenewLocally(s.now, a.machine.View().Leases, 7)
		return ok
	}
	checkpoint := func() int64 {
		l, _ := a.machine.View().Leases.Get(7)
		return l.RemainingSeconds
	}
	s.play("grant a 7 10")
	require.True(t, inMemory())
	s.play("run 6s")
	require.Positive(t, checkpoint())
	require.False(t, inMemory())
	require.Contains(t, s.play("renew a 7"), "renew 7: 10 s")
	require.Zero(t, checkpoint())
	require.True(t, inMemory())
}
