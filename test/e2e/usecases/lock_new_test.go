//go:build e2e

package usecases

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/process"
)

// The calls of a holder go to all members in turn, and each applies the new key at another time.
func TestAHealthyClusterEndsNoNewLock(t *testing.T) {
	t.Parallel()
	var cfg client.Config
	for _, m := range process.NewGroup(t, 3).Members {
		cfg.Endpoints = append(cfg.Endpoints, m.URL())
	}
	c, err := client.New(cfg)
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	work := func(ctx context.Context, h *lock.Held) error {
		_, err := h.Guarded().Put(ctx, "work", "done")
		return err
	}
	var holders errgroup.Group
	holders.SetLimit(8)
	for i := range 1500 {
		l := lock.Lock{Client: c, Name: fmt.Sprint("job", i), TTL: patience}
		holders.Go(func() error { return l.Do(within(t, patience), work) })
	}
	require.NoError(t, holders.Wait())
}
