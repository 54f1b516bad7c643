//go:build long

package pebble_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/enginetest"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestConformance(t *testing.T) { enginetest.Run(t, newHarness) }

func TestLargeBatch(t *testing.T) {
	e, err := pebble.Open(vfs.OS(), t.TempDir(), pebble.Options{})
	require.NoError(t, err)
	defer func() { _ = e.Close() }()
	b := e.NewBatch()
	const n = 200_000
	value := make([]byte, 100)
	noise := rand.NewChaCha8([32]byte{}) // a flush would compress zeros
	for i := range n {
		_, _ = noise.Read(value)
		b.Set(engine.Key, fmt.Appendf(nil, "%08d", i), value)
	}
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Flush())
	count := 0
	require.NoError(t, e.Scan(engine.Key, nil, nil, func(_, _ []byte) bool {
		count++
		return true
	}))
	require.Equal(t, n, count)
	require.Greater(t, e.Size().Total, int64(n*100))
}
