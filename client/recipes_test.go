package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client/election"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/client/registry"
)

func TestRecipesRefuseAnEmptyNameAndATTLWithoutAUnit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := startInMemory(t)
		ctx, work := timeout(t), func(context.Context, *lock.Held) error { return nil }
		for want, f := range map[string]struct {
			name string
			ttl  time.Duration
		}{"Name is empty": {}, "write 10 * time.Second": {"a", 10}} {
			_, err := registry.Service{Client: c, Name: f.name, TTL: f.ttl}.Register(ctx,
				registry.Instance{Addr: "a:1"})
			q := queue.Queue{Client: c, Name: f.name, TTL: f.ttl}
			all := []error{err, q.Add(ctx, "task"),
				election.Election{Client: c, Name: f.name, TTL: f.ttl}.Run(ctx, work),
				lock.Lock{Client: c, Name: f.name, TTL: f.ttl}.Do(ctx, work)}
			for _, err := range q.Tasks(ctx) {
				all = append(all, err)
			}
			require.Len(t, all, 5)
			for _, err := range all {
				require.ErrorContains(t, err, want)
			}
		}
		require.NoError(t, lock.Lock{Client: c, Name: "a", TTL: time.Second / 2}.Do(ctx, work))
	})
}
