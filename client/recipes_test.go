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
		s, c := startInMemory(t)
		ctx, work := timeout(t), func(context.Context, *lock.Held) error { return nil }
		for _, bad := range []struct {
			name string
			ttl  time.Duration
			want string
		}{{"", 0, "Name is empty"}, {"a", 10, "write 10 * time.Second"}} {
			l := lock.Lock{Client: c, Name: bad.name, TTL: bad.ttl}
			require.ErrorContains(t, l.Do(ctx, work), bad.want)
			e := election.Election{Client: c, Name: bad.name, TTL: bad.ttl}
			require.ErrorContains(t, e.Run(ctx, work), bad.want)
			service := registry.Service{Client: c, Name: bad.name, TTL: bad.ttl}
			_, err := service.Register(ctx, registry.Instance{Addr: "a:1"})
			require.ErrorContains(t, err, bad.want)
			for _, err = range (queue.Queue{Client: c, Name: bad.name, TTL: bad.ttl}).Tasks(ctx) {
				break
			}
			require.ErrorContains(t, err, bad.want)
		}
		require.ErrorContains(t, queue.Queue{Client: c}.Add(ctx, "task"), "Name is empty")
		require.Empty(t, s.Calls("Lease/LeaseGrant"))
		require.NoError(t, lock.Lock{Client: c, Name: "a", TTL: time.Second / 2}.Do(ctx, work))
	})
}
