// Package testtime has the only limit on real time that a unit test may use.
package testtime

import (
	"context"
	"testing"
	"time"
)

// Patience is how long a test waits for something that must happen. Only a failure takes so long.
// A test that checks a time runs in testing/synctest, with package memnet as its network.
const Patience = time.Minute

// Context ends after Patience, or with the test.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	t.Cleanup(cancel)
	return ctx
}
