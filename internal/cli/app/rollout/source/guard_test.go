package source

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/app/rollout"
	"github.com/cairn-kv/cairn/test/fakekv"
)

func TestAStartTellsADeletionFromALoss(t *testing.T) {
	type cluster struct {
		*fakekv.Server
		del     func(key string)
		compact func()
	}
	for name, c := range map[string]struct {
		meanwhile func(cluster)
		lost      bool
	}{
		"a deletion": {func(c cluster) { c.del("app/b") }, false},
		"a compacted deletion of the newest key": {func(c cluster) {
			c.del("app/b")
			c.compact()
		}, false},
		"a deletion of all keys after a compaction": {func(c cluster) {
			c.Set("app/c=3")
			c.compact()
			c.del("app/a")
			c.del("app/b")
		}, false},
		"a refill that is behind": {func(c cluster) {
			c.Empty(false)
			c.Set("app/a=1")
		}, true},
		"a refill that is ahead": {func(c cluster) {
			c.Empty(false)
			c.Set("app/a=1")
			c.Set("x=1")
			c.Set("x=2")
		}, true},
		"a compacted refill": {func(c cluster) {
			c.Empty(false)
			c.Set("x=1")
			c.Set("x=2")
			c.Set("app/a=1")
			c.compact()
		}, true},
		"a compacted refill of another cluster": {func(c cluster) {
			c.Empty(true)
			c.Set("app/a=1")
			c.Set("x=1")
			c.Set("x=2")
			c.compact()
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			server, app := fakekv.Start(t), Source{Prefixes: []string{"app/"}}
			kv, err := client.New(client.Config{Endpoints: []string{server.Addr}})
			require.NoError(t, err)
			defer func() { _ = kv.Close() }()
			server.Set("app/a=1")
			server.Set("app/b=2")
			before, err := app.Read(t.Context(), kv)
			require.NoError(t, err)

			c.meanwhile(cluster{server, func(key string) {
				_, err := kv.Delete(t.Context(), key)
				require.NoError(t, err)
			}, func() {
				_, err := kv.Compact(t.Context(), server.Rev())
				require.NoError(t, err)
			}})
			local := rollout.Fallbacks{Known: []*rollout.Settings{before.Settings}}
			app.Guard = rollout.NewGuard(local, before.At.Cluster)
			after, err := app.Read(t.Context(), kv)
			require.NoError(t, err)
			require.Equal(t, c.lost, after.Settings.LacksKeys(), after.Settings.Refusal)
		})
	}
}

func TestAConfirmationIsNoSetting(t *testing.T) {
	require.True(t, hasRole(&mvccpb.KeyValue{Key: []byte("app/"), Lease: 7}))
	require.False(t, hasRole(&mvccpb.KeyValue{Key: []byte("app/hosts/")}), "an empty list")
	require.False(t, hasRole(&mvccpb.KeyValue{Key: []byte("app/token"), Lease: 7}))
}
