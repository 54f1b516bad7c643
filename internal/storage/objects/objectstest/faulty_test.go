package objectstest

import (
	"context"
	"errors"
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

func TestEachMethodCanFail(t *testing.T) {
	for _, faulty := range []Method{Create, Get, List, Delete} {
		s, ctx := Wrap(NewMemory(), Fail(objects.ErrRefused).On(faulty)), t.Context()
		results := map[Method]error{Create: s.Create(ctx, "a", nil)}
		_, results[Get] = s.Get(ctx, "a")
		_, results[List] = s.List(ctx, "", "")
		results[Delete] = s.Delete(ctx, "a")
		for method, err := range results {
			require.Equal(t, method == faulty, errors.Is(err, objects.ErrRefused), method)
		}
	}
}

func TestASnapshotKeepsWhatTheStoreLoses(t *testing.T) {
	s := NewMemory()
	require.NoError(t, s.Create(t.Context(), "a/log/1", nil))
	before := s.Snapshot()
	s.Lose("log")
	require.Empty(t, s.Objects)
	require.Contains(t, before.Objects, "a/log/1")
}
