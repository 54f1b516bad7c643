//go:build long

package client_test

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A loop that reads more than its user may waits, and comes to its end.
func TestFollowWithARateLimit(t *testing.T) {
	c := cairntest.New(t).Client()
	all := fill(t, c, 350)
	require.NoError(t, c.LimitSet(soon(t), client.Limit{ReadsPerSecond: 10, ReadBurst: 1,
		LimitTarget: client.LimitTarget{Kind: client.LimitPrefix, Name: []byte("p/")}}))
	_, err := c.Get(soon(t), "p/0000")
	require.NoError(t, err)
	found := 0
	for ch, err := range (client.Table[string]{Client: c, Prefix: "p/"}).Follow(soon(t)) {
		require.NoError(t, err)
		if ch.Synced {
			break
		}
		found++
	}
	require.Len(t, all, found)
}

func TestACacheShowsThatItsPasswordIsRefused(t *testing.T) {
	s := cairntest.New(t)
	must := func(_ any, err error) {
		t.Helper()
		require.NoError(t, err)
	}
	ctx, anybody := soon(t), s.Client()
	for _, name := range []string{"root", "app"} {
		must(anybody.UserAdd(ctx, name, "old"))
		must(anybody.UserGrantRole(ctx, name, "root"))
	}
	must(anybody.AuthEnable(ctx))
	login := func(name string) *client.Client {
		c, err := client.New(client.Config{Endpoints: []string{s.Endpoint()}, Username: name,
			Password: "old", Log: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	root := login("root")
	cache, err := client.Table[int]{Client: login("app"), Prefix: "t/"}.Cache(ctx)
	require.NoError(t, err)
	defer func() { _ = cache.Close() }()

	must(root.UserChangePassword(ctx, "app", "new"))
	put, err := root.Put(ctx, "t/a", "1")
	require.NoError(t, err)
	testtime.Until(t, "the error of the cache", func() bool { return cache.Err() != nil })
	require.ErrorIs(t, cache.Err(), rpctypes.ErrAuthFailed)

	must(root.UserChangePassword(ctx, "app", "old"))
	require.NoError(t, cache.Wait(ctx, put.Header.Revision))
	require.NoError(t, cache.Err())
}
