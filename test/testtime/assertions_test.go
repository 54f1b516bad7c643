package testtime

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFailedAssertionEndsOnlyItsAttempt(t *testing.T) {
	attempts, finished := 0, 0
	check := Assertions(func(c require.TestingT) {
		attempts++
		require.Equal(c, 2, attempts, "too early")
		finished++
	})
	require.ErrorContains(t, check(), "too early")
	require.NoError(t, check())
	require.Equal(t, 1, finished)
}

func TestAFailureWithoutAMessageCounts(t *testing.T) {
	require.Error(t, Assertions(require.TestingT.FailNow)())
}
