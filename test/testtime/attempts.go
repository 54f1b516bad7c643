package testtime

import (
	"context"
	"time"
)

// Attempts makes a check from a call that a server may never answer, such as a write during an
// election. The limit doubles whenever an attempt reaches it, so a slow machine gets enough time.
func Attempts(limit time.Duration, call func(context.Context) error) func() error {
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		err := call(ctx)
		if ctx.Err() != nil {
			limit *= 2
		}
		return err
	}
}
