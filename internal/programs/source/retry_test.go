package source

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/test/fakekv"
)

func TestARetryOverwritesNoNewerState(t *testing.T) {
	s := fakekv.Start(t)
	c, err := client.NewFromURL(s.Addr)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	key := roster.StateKey("web")
	s.Set(key + "=" + roster.State{ID: "x", Target: 1, Halt: &roster.Halt{}}.Encode())
	complete := roster.State{ID: "x", Stable: 2, Target: 2}.Encode()
	overtake := sync.OnceFunc(func() { s.Set(key + "=" + complete) })
	s.SetHook(func(_ context.Context, method string, _ any) error {
		if method == "KV/Txn" {
			overtake()
		}
		return nil
	})

	ended, err := Retry(t.Context(), c, "web")
	require.NoError(t, err)
	require.Nil(t, ended)
	now, err := c.Get(t.Context(), key)
	require.NoError(t, err)
	require.Equal(t, complete, string(now.Kvs[0].Value))
}
