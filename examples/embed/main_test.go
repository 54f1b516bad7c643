//go:build long

package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
)

func TestSecondRunContinuesWithTheData(t *testing.T) {
	dir := t.TempDir()
	for _, revision := range []int64{2, 3} {
		ctx, stop := context.WithCancel(t.Context())
		require.NoError(t, serve(ctx, dir, func(endpoint string) {
			defer stop()
			c, err := client.Connect(ctx, endpoint)
			require.NoError(t, err)
			put, err := c.Put(ctx, "greeting", "hello")
			require.NoError(t, err)
			require.Equal(t, revision, put.Header.Revision)
			_ = c.Close()
		}))
	}
}
