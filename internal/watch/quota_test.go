package watch

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestQuotaCountsTheBytesOfRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, quota := newKeyspace(t), &memory.Pool{Size: 1 << 20}
		create := func(c *client, keyBytes int) string {
			c.stream.Create(Create{Range: wire.One(strings.Repeat("k", keyBytes))})
			return c.next().CancelReason
		}
		greedy, other := k.connect(Config{Quota: quota}), k.connect(Config{Quota: quota})
		require.Empty(t, create(greedy, 50_000))
		require.Equal(t, ReasonNoMemory, create(greedy, 50_000))
		for create(greedy, 1000) == "" {
			require.LessOrEqual(t, quota.Stats().Bytes, quota.Size)
		}
		require.Empty(t, create(other, 1000))
		greedy.stream.Cancel(0)
		require.True(t, greedy.next().Canceled)
		require.Empty(t, create(greedy, 1000))
		greedy.cancel()
		other.cancel()
		synctest.Wait()
		require.Zero(t, quota.Stats().Bytes)
	})
}
