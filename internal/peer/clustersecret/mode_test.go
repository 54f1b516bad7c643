package clustersecret

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyRootMayShareTheSecretWithAGroup(t *testing.T) {
	require.False(t, othersMayRead(0o600, false))
	require.False(t, othersMayRead(0o440, true), "a secret in a pod")
	require.True(t, othersMayRead(0o440, false))
	require.True(t, othersMayRead(0o660, true))
	require.True(t, othersMayRead(0o444, true))
}
