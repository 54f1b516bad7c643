package pebble

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// quietCacheSize holds the indexes of the tables that a few reads use.
	quietCacheSize = 2 << 20
	// Reads are frequent if busyReads of them come within busyTime. The cache shrinks when they
	// have not been for quietTime.
	busyReads = 2048
	busyTime  = time.Second
	quietTime = 10 * time.Second
)

// cacheSizer gives the cache of blocks its whole size only while reads are frequent. Otherwise one
// scan would fill it for good, with blocks that nobody reads again. Pebble cannot resize a cache,
// but it can reserve a part of it.
type cacheSizer struct {
	cache *pebble.Cache
	spare int // bytes that are reserved at a quiet time
	reads atomic.Int64

	mu        sync.Mutex
	counted   time.Time // when reads was last a multiple of busyReads
	unreserve func()    // nil while the cache has its whole size
	timer     *time.Timer
	closed    bool
}

func (c *cacheSizer) start(cache *pebble.Cache, size int64) {
	c.cache, c.spare, c.counted = cache, int(max(size-quietCacheSize, 0)), time.Now()
	c.shrink()
}

// noteRead counts a read of the newest state. Compactions, checks and copies read views.
func (c *cacheSizer) noteRead() {
	if c.reads.Add(1)%busyReads != 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	took := time.Since(c.counted)
	c.counted = time.Now()
	if took > busyTime || c.closed {
		return
	}
	if c.unreserve == nil {
		c.timer.Reset(quietTime)
		return
	}
	c.unreserve()
	c.unreserve, c.timer = nil, time.AfterFunc(quietTime, c.shrink)
}

// isWhole reports whether reads are frequent.
func (c *cacheSizer) isWhole() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unreserve == nil
}

func (c *cacheSizer) shrink() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unreserve == nil && !c.closed {
		c.unreserve = c.cache.Reserve(c.spare)
	}
}

// close must be called before the cache is given up.
func (c *cacheSizer) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	if c.timer != nil {
		c.timer.Stop()
	}
}
