package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestAQuarantinedLeaderStepsDown(t *testing.T) {
	tracker := New(Config{Tick: 100 * ms, ElectionTimeout: time.Second})
	v := tracker.Observe(0, &Facts{Quarantined: true, Leads: true, Voters: 3})
	require.Equal(t, wire.CauseCorrupt, v.Cause)
	require.True(t, v.MustNotLead)
}
