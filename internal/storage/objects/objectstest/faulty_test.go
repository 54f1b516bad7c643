package objectstest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

func TestOnlyTheChosenCallsFail(t *testing.T) {
	s, ctx := NewMemory(), t.Context()
	s.SetFault(Fail(objects.ErrRefused).On(Create).Named("log"))
	require.NoError(t, s.Create(ctx, "a/base", nil))
	require.ErrorIs(t, s.Create(ctx, "a/log", nil), objects.ErrRefused)
	_, err := s.Get(ctx, "a/log")
	require.ErrorIs(t, err, objects.ErrNotFound)

	s.SetFault(nil)
	require.NoError(t, s.Create(ctx, "a/log", nil))
}

func TestADelayEndsWithItsContextButAHangDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, start := Wrap(NewMemory(), Delay(time.Minute)), time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		require.NoError(t, s.Create(ctx, "a", nil))
		require.Equal(t, time.Minute, time.Since(start))
		require.ErrorIs(t, s.Create(ctx, "b", nil), context.DeadlineExceeded)

		released := make(chan struct{})
		time.AfterFunc(time.Hour, func() { close(released) })
		s.SetFault(Hang(released))
		require.NoError(t, s.Create(ctx, "b", nil))
		require.Equal(t, time.Hour+90*time.Second, time.Since(start))
	})
}
