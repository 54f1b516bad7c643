package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/cairn-kv/cairn/client/election"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/client/registry"
)

func TestRecipesReportAnEmptyNameAndATTLWithoutAUnit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := startInMemory(t)
		ctx, work := timeout(t), func(context.Context, *lock.Held) error { return nil }
		core, logs := observer.New(zap.WarnLevel)
		c.WithLogger(zap.New(core))
		r, err := registry.Service{Client: c, Name: "a", TTL: 10}.Register(ctx,
			registry.Instance{Addr: "a:1"})
		require.NoError(t, err)
		require.NoError(t, r.Close())
		ended, end := context.WithCancel(ctx)
		end()
		require.ErrorIs(t, election.Election{Client: c}.Run(ended, work), context.Canceled)
		for _, err := range (queue.Queue{Client: c}).Tasks(ended) {
			require.ErrorIs(t, err, context.Canceled)
		}
		require.NoError(t, lock.Lock{Client: c}.Do(ctx, work))
		require.NoError(t, lock.Lock{Client: c, Name: "a", TTL: 10}.Do(ctx, work))
		require.Equal(t, 2, logs.FilterMessageSnippet("write 10 * time.Second").Len())
		require.Equal(t, 3, logs.FilterMessageSnippet("Name is empty").Len())
		require.NoError(t, lock.Lock{Client: c, Name: "a", TTL: time.Second / 2}.Do(ctx, work))
	})
}
