package source

import (
	"iter"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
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
		}, true}, // without the ID of a history, a restore looks the same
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
			after, err := app.ReadAfter(t.Context(), kv, OriginOf(before.Settings))
			require.NoError(t, err)
			require.Equal(t, c.lost, after.Settings.Loss != nil, after.Settings.Loss)
		})
	}
}

// A halt ends at a change, and a message names its revision.
func TestWhatCountsAsAChange(t *testing.T) {
	server, app := fakekv.Start(t), Source{Prefixes: []string{"app/"}}
	kv, err := client.New(client.Config{Endpoints: []string{server.Addr}})
	require.NoError(t, err)
	defer func() { _ = kv.Close() }()
	lease, err := kv.Grant(t.Context(), 600)
	require.NoError(t, err)
	server.Set("app/a=1")
	server.Set("app/b=2")
	written := server.Rev()
	server.Set("other=1")

	next, stop := iter.Pull2(app.Follow(t.Context(), kv, loss.Origin{}))
	defer stop()
	read := func() *rollout.Settings {
		reading, err, _ := next()
		require.NoError(t, err)
		return reading.Settings
	}
	first := read()
	require.Equal(t, [2]int64{written, written + 1},
		[2]int64{first.Stamp.Change, first.Stamp.Revision})

	server.Set(keylayout.MarkKey("app/mails") + "=")
	server.Set("app/mails/1123456789012345678=a task")
	_, err = kv.Delete(t.Context(), "app/b")
	require.NoError(t, err)
	deleted := read()
	require.Equal(t, server.Rev(), deleted.Stamp.Change)
	require.Len(t, deleted.Keys[0], 1)

	_, err = kv.Put(t.Context(), "app/", "", client.WithLease(lease.ID))
	require.NoError(t, err)
	confirmed := read()
	require.Equal(t, server.Rev(), confirmed.Stamp.Change)
	require.True(t, confirmed.Stamp.Same(deleted.Stamp), "a confirmation is no setting")
}

func TestARecallOutlastsACompactionBeforeTheNextChange(t *testing.T) {
	server, app := fakekv.Start(t), Source{Prefixes: []string{"app/"}}
	kv, err := client.New(client.Config{Endpoints: []string{server.Addr}})
	require.NoError(t, err)
	defer func() { _ = kv.Close() }()
	server.Set("app/a=stable")
	stable := server.Rev()
	recall := func() *rollout.Settings {
		_, err := kv.Compact(t.Context(), server.Rev())
		require.NoError(t, err)
		server.Set("app/a=newer")
		newest, err := app.Read(t.Context(), kv)
		require.NoError(t, err)
		settings, err := app.Recall(t.Context(), kv, stable, newest.Settings)
		require.NoError(t, err)
		return settings
	}
	server.Set("other=1")
	require.Equal(t, "stable", string(recall().Keys[0][0].Value))
	require.Nil(t, recall())
}
