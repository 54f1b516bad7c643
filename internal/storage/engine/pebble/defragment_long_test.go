//go:build long

package pebble_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestCloseEndsDefragment(t *testing.T) {
	for i := range 10 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			e, err := pebble.Open(vfs.OS(), t.TempDir(), small)
			require.NoError(t, err)
			fill(t, e, 2000, func(b engine.Batch, key []byte) {
				b.Set(engine.Key, key, make([]byte, 300))
			})
			done := make(chan error, 1)
			go func() { done <- e.Defragment(context.Background()) }()
			time.Sleep(time.Duration(i) * time.Millisecond / 2) // real time: any order must work
			require.NoError(t, e.Close())
			<-done
			require.ErrorIs(t, e.Defragment(context.Background()), engine.ErrClosed)
		})
	}
}
