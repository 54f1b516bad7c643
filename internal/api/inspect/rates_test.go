package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachMemberAddsItsOwnRate(t *testing.T) {
	var all usage
	all.join(&usage{Writes: count{Sum: 300, Users: map[string]float64{"old": 300}}}, 60)
	all.join(&usage{Writes: count{Sum: 20, Users: map[string]float64{"new": 20}}}, 2)
	all.join(&usage{Watchers: 1}, 0)
	require.InDelta(t, 15, all.Writes.message(60).PerSecond, 1e-9)
	require.Equal(t, "new", all.Writes.message(60).TopUser)
	require.EqualValues(t, 1, all.Watchers)
}
