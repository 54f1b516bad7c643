package testtime

import (
	"context"
	"fmt"
	"io"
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
		goal := time.Now().Add(30 * time.Second)
		Until(t, "the goal", func() bool { return time.Now().After(goal) })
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
		require.Equal(t, time.Minute, time.Since(start))
		require.Regexp(t, fmt.Sprintf("^wait for a leader: .* error %d$", checks), recorder.failure)
	})
}

func TestRealTimeHasTheFullPatience(t *testing.T) {
	require.Equal(t, Patience, Limit())
	require.Panics(t, func() { Within(t, time.Second, "anything", func() bool { return true }) })
}

func TestWithinKeepsItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder, start := &failureRecorder{TB: t}, time.Now()
		isLate := func() bool { return time.Since(start) > time.Minute }
		Within(recorder, time.Minute, "a leader", isLate)
		require.Contains(t, recorder.failure, "a leader")
		Within(t, firstPause, "a leader", isLate)
	})
}

func TestAPollEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, Poll(ctx, func() error { return io.EOF }), context.Canceled)
	})
}

func TestACleanupCanWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		goal := time.Now().Add(time.Second)
		t.Cleanup(func() { Until(t, "the goal", func() bool { return time.Now().After(goal) }) })
	})
}
