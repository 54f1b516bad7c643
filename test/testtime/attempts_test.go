package testtime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestASlowCallGetsEnoughTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := Attempts(time.Second, func(ctx context.Context) error {
			time.Sleep(3 * time.Second)
			return ctx.Err()
		})
		require.ErrorIs(t, check(), context.DeadlineExceeded)
		require.ErrorIs(t, check(), context.DeadlineExceeded)
		require.NoError(t, check())
	})
}
