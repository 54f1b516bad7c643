package config

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDeprecatedFieldsSetTheirSuccessors(t *testing.T) {
	c := Default()
	c.SnapshotCatchupEntries, c.Discovery.KeepaliveTimeout = 3, time.Minute
	require.NoError(t, c.Validate())
	require.EqualValues(t, 3, c.SnapshotCatchupEntries)
	require.Equal(t, time.Minute, c.Discovery.KeepaliveTimeout)
	require.True(t, c.CompactHashCheck)

	//lint:ignore SA1019 the deprecated field is the subject
	c.KeepEntries, c.Discovery.KeepaliveWait = 7, time.Hour
	c.FeatureGates = "CompactHashCheck=false"
	require.NoError(t, c.Validate())
	require.EqualValues(t, 7, c.SnapshotCatchupEntries)
	require.Equal(t, time.Hour, c.Discovery.KeepaliveTimeout)
	require.False(t, c.CompactHashCheck)

	c.FeatureGates = "Nonsense=true"
	require.ErrorContains(t, c.Validate(), "unrecognized feature gate: Nonsense")
}
