package source

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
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

func TestACopyMayHaveLayersOfTwoRevisions(t *testing.T) {
	server, app := fakekv.Start(t), Source{Prefixes: []string{"app/", "canary/"}}
	kv, err := client.New(client.Config{Endpoints: []string{server.Addr}})
	require.NoError(t, err)
	defer func() { _ = kv.Close() }()
	read := func() Reading {
		reading, err := app.Read(t.Context(), kv)
		require.NoError(t, err)
		return reading
	}
	del := func(key string) {
		_, err := kv.Delete(t.Context(), key)
		require.NoError(t, err)
	}
	server.Set("app/a=1")
	server.Set("app/b=2")
	good := read()
	del("app/b")
	server.Set("canary/a=3")
	// A canary that starts now gets the last good settings of the others, and its own newest ones.
	recalled := app.Settings(good.At.Revision,
		[][]*mvccpb.KeyValue{good.Settings.Keys[0], read().Settings.Keys[1]})
	del("canary/a")

	local := rollout.Fallbacks{Known: []*rollout.Settings{recalled}}
	app.Guard = rollout.NewGuard(local, good.At.Cluster)
	require.NoError(t, read().Settings.Refusal)
}

func TestOnlyTheWriteOfAConfirmationCounts(t *testing.T) {
	app, at := Source{Prefixes: []string{"app/"}}, follow.Position{Cluster: 1, Revision: 2}
	a := &mvccpb.KeyValue{Key: []byte("app/a"), CreateRevision: 2}
	b := &mvccpb.KeyValue{Key: []byte("app/b"), CreateRevision: 3}
	whole := app.Settings(3, [][]*mvccpb.KeyValue{{a, b}})
	restored := app.Settings(2, [][]*mvccpb.KeyValue{{a}})
	guard := rollout.NewGuard(rollout.Fallbacks{Known: []*rollout.Settings{whole}}, 1)
	confirmation := []follow.Change{{KV: &mvccpb.KeyValue{Key: []byte("app/"), Lease: 7}}}

	for _, inBackup := range []bool{true, false} {
		update := follow.Update{Changes: confirmation, Listed: inBackup}
		guard.See(update)
		require.True(t, changesAny(update, restored, nil), "the reader must check again")
		checked, err := guard.Check(restored, at, nil)
		require.NoError(t, err)
		require.Equal(t, inBackup, checked.LacksKeys())
	}
}

func TestALaterCompactionTurnsNoLossIntoADeletion(t *testing.T) {
	app := Source{Prefixes: []string{"app/"}}
	a := &mvccpb.KeyValue{Key: []byte("app/a"), CreateRevision: 2}
	b := &mvccpb.KeyValue{Key: []byte("app/b"), CreateRevision: 3}
	whole := app.Settings(3, [][]*mvccpb.KeyValue{{a, b}})
	guard := rollout.NewGuard(rollout.Fallbacks{Known: []*rollout.Settings{whole}}, 1)

	for _, answer := range []error{nil, rpctypes.ErrCompacted} {
		checked, err := guard.Check(app.Settings(9, [][]*mvccpb.KeyValue{{a}}),
			follow.Position{Cluster: 1, Revision: 9},
			func(follow.Range, int64) (map[string]int64, error) { return nil, answer })
		require.NoError(t, err)
		require.True(t, checked.LacksKeys(), answer)
	}
}
