package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A member that installs a snapshot needs each entry after it. If the leader deleted those entries
// meanwhile, it would send one snapshot after the other.
func TestTheLeaderKeepsItsLogWhileAMemberCatchesUp(t *testing.T) {
	const database = 1 << 30
	r := twoMembers(t)
	s := r.Shared()
	s.Measured(database)
	usual := s.OldLogBytes(r.view)
	require.Less(t, usual, int64(database))

	s.catchingUp.Store(true)
	require.Greater(t, s.OldLogBytes(r.view), int64(database), "a snapshot would cost more")

	s.catchingUp.Store(false)
	require.Equal(t, usual, s.OldLogBytes(r.view))

	s.catchingUp.Store(true)
	s.MeasuredDisk(Disk{0, 1 << 40})
	require.Zero(t, s.OldLogBytes(r.view), "a full disk needs the space")
}
