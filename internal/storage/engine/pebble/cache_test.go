package pebble

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/stretchr/testify/require"
)

func TestTheCacheHasItsWholeSizeOnlyWhileReadsAreFrequent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache := pebble.NewCache(defaultCacheSize)
		defer cache.Unref()
		var c cacheSizer
		c.start(cache, defaultCacheSize)
		defer c.close()
		wholeAfter := func(perSecond int) bool {
			for range 2 * perSecond * int(quietTime/time.Second) {
				time.Sleep(time.Second / time.Duration(perSecond))
				c.noteRead()
			}
			return c.isWhole()
		}
		require.False(t, wholeAfter(1000))
		require.True(t, wholeAfter(2500))
		require.False(t, wholeAfter(1000))
		require.True(t, wholeAfter(2500))
	})
}

func TestSmallMemTablesLetAsMuchWaitForTheDisk(t *testing.T) {
	opts := pebbleOptions(nil, Options{}.withDefaults(), nil)
	require.EqualValues(t, maxPiece, opts.MemTableSize)
	require.Equal(t, memTables*defaultMemTableSize, maxPiece*opts.MemTableStopWritesThreshold)

	whole := pebbleOptions(nil, Options{MemTableSize: maxPiece}, nil)
	const pieces = defaultMemTableSize / maxPiece
	require.Equal(t, pieces*whole.L0CompactionThreshold, opts.L0CompactionThreshold)
	require.Equal(t, pieces*whole.L0StopWritesThreshold, opts.L0StopWritesThreshold)
}
