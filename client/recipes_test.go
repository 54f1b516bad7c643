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
		s, c := startInMemory(t)
		ctx, work := timeout(t), func(context.Context, *lock.Held) error { return nil }
		for _, bad := range []struct {
			name string
			ttl  time.Duration
			want string
		}{{"", 0, "Name is empty"}, {"a", 10, "write 10 * time.Second"}} {
			l := lock.Lock{Client: c, Name: bad.name, TTL: bad.ttl}
			require.ErrorContains(t, l.Do(ctx, work), bad.want)
		}
		require.Empty(t, s.Calls("Lease/LeaseGrant"))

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
		require.Equal(t, 1, logs.FilterMessageSnippet("write 10 * time.Second").Len())
		require.Equal(t, 2, logs.FilterMessageSnippet("Name is empty").Len())
		require.NoError(t, lock.Lock{Client: c, Name: "a", TTL: time.Second / 2}.Do(ctx, work))
	})
}
