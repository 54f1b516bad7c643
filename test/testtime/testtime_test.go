package testtime

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

type failureRecorder struct {
	testing.TB
	failure string
}

func (r *failureRecorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
}

func TestAWaitEndsSoonAfterItsConditionHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		goal := time.Now().Add(time.Minute)
		Until(t, "a minute", func() bool { return time.Now().After(goal) })
		require.WithinRange(t, time.Now(), goal, goal.Add(longestPause))
	})
}

func TestAFailedWaitShowsTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder := &failureRecorder{TB: t}
		start := time.Now()
		checks := 0
		UntilNoError(recorder, "a leader", func() error {
			checks++
			return fmt.Errorf("error %d", checks)
		})
		require.Equal(t, Patience, time.Since(start))
		require.Regexp(t, fmt.Sprintf("^wait for a leader: .* error %d$", checks), recorder.failure)
	})
}
