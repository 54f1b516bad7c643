package objects

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

type silentStore struct{ Store }

func (silentStore) List(ctx context.Context, _, _ string) ([]Item, error) {
	<-ctx.Done()
	return nil, context.Cause(ctx)
}

func TestTheWaitForASilentStoreIsToldAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, began := Timed(silentStore{}), time.Now()
		var warned []time.Duration
		warn := func(error) { warned = append(warned, time.Since(began)) }
		_, err := Retrying(store, warn).List(t.Context(), "log", "")
		require.ErrorIs(t, err, ErrSilent)
		require.Contains(t, warned, callLimit)
		require.Less(t, time.Since(began), retryFor+MaxSilence)

		began = time.Now()
		_, err = store.List(t.Context(), "log", "")
		require.ErrorIs(t, err, ErrSilent)
		require.Equal(t, MaxSilence, time.Since(began))
	})
}
