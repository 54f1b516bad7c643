// Package testtime has the only limit on real time that a test may use, and the only way to wait
// for a condition.
package testtime

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// Patience is how long a test waits for something that must happen. Only a failure takes so long,
// also on a busy machine, so no test may use it to show that something is fast. A test that checks
// a time runs in testing/synctest, with package memnet as its network.
const Patience = 5 * time.Minute

// The pause between two checks grows, so that a short wait ends soon and a long one costs little.
const (
	firstPause   = time.Millisecond
	longestPause = 100 * time.Millisecond
)

// Limit is Patience in real time, and a minute in testing/synctest. A busy machine delays nothing
// there, and a longer wait could pass only because a timeout of the product has ended a hang.
func Limit() time.Duration {
	if time.Now().Year() < 2020 { // the clock of synctest starts in 2000
		return time.Minute
	}
	return Patience
}

// Context ends after Limit, or with the test.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), Limit())
	t.Cleanup(cancel)
	return ctx
}

// Until waits until a condition holds. It ends the test after Limit.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	UntilNoError(t, what, func() error {
		if !holds() {
			return errors.New("the condition does not hold")
		}
		return nil
	})
}

// UntilNoError is Until for a check that can say what is missing. A failure shows its last error.
func UntilNoError(t testing.TB, what string, check func() error) {
	t.Helper()
	// The context of the test has ended when its cleanup runs, and a cleanup may wait, too.
	if err := Poll(context.Background(), check); err != nil {
		t.Fatalf("wait for %s: %v", what, err)
	}
}

// Within is Until for a test that asserts a time. It panics outside of testing/synctest.
func Within(t testing.TB, limit time.Duration, what string, holds func() bool) {
	t.Helper()
	synctest.Wait()
	for end := time.Now().Add(limit); !holds(); time.Sleep(firstPause) {
		if !time.Now().Before(end) {
			t.Fatalf("wait for %s: the condition does not hold after %v", what, limit)
			return
		}
	}
}

// Poll is UntilNoError for code that has no test, or runs on another goroutine than its test.
func Poll(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, Limit())
	defer cancel()

	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w, and the last check said: %w", ctx.Err(), err)
		case <-time.After(pause):
		}
	}
}
