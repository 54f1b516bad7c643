package pebble

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/base/slowlock"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// sizer answers Size without asking pebble each time: the figures change only
// when a table is made or deleted.
type sizer struct {
	pending atomic.Int64 // bytes committed and not yet in a table
	stale   atomic.Bool

	mu    slowlock.Mutex // its holder waits while pebble syncs the manifest
	total int64
	inUse int64 // with deleted records
	dead  int64 // of these
}

// flushed records that a table of about n bytes was written.
func (s *sizer) flushed(n int64) {
	for {
		old := s.pending.Load()
		if s.pending.CompareAndSwap(old, max(0, old-n)) {
			break
		}
	}
	s.stale.Store(true)
}

// Size implements engine.Engine.
func (e *Engine) Size() engine.Sizes {
	sizes, dead := e.sizes()
	sizes.InUse -= dead
	return sizes
}

// sizes counts deleted records as in use. dead is how many bytes they are known to take.
func (e *Engine) sizes() (_ engine.Sizes, dead int64) {
	s := &e.size
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stale.Load() && e.enter() == nil {
		s.stale.Store(false)
		m := e.db.Metrics()
		s.total = int64(m.DiskSpaceUsage())
		s.inUse = 0
		for i := range m.Levels {
			s.inUse += m.Levels[i].TablesSize
		}
		n, err := e.tableBytes(bounds{[]byte{byte(engine.Index)}, []byte{byte(engine.Index) + 1}})
		if err == nil {
			s.inUse = max(0, s.inUse-int64(n))
		}
		s.dead = min(s.inUse, e.deadBytes())
		e.leave()
	}
	pending := s.pending.Load()
	return engine.Sizes{Total: s.total + pending, InUse: s.inUse + pending, Unflushed: pending},
		s.dead
}

// tableBytes estimates how many bytes of the tables belong to a range. It does not call
// EstimateDiskUsage: in Pebble 2.1, that method writes cached sums without a lock, which is a data
// race with the compaction picker.
func (e *Engine) tableBytes(b bounds) (size uint64, _ error) {
	levels, err := e.db.SSTables(pebble.WithKeyRangeFilter(b.lo, b.hi),
		pebble.WithApproximateSpanBytes())
	for _, tables := range levels {
		for i := range tables {
			size += tables[i].ApproximateSpanBytes
		}
	}
	return size, err
}

// Compression returns the stored bytes for each byte of the records, at most 1. It leaves out the
// tables that pebble has not looked at since the start.
func (e *Engine) Compression() float64 { return e.compression(e.size.pending.Load()) }

// FlushedCompression is Compression without the unflushed records.
func (e *Engine) FlushedCompression() float64 { return e.compression(0) }

func (e *Engine) compression(unflushed int64) float64 {
	tables, _ := e.tables(bounds{[]byte{byte(engine.Key)}, []byte{byte(engine.Key) + 1}})
	stored := uint64(unflushed) + 1
	raw := stored
	for i := range tables {
		if n := tables[i].TableStats.RawValueSize; n > 0 {
			stored, raw = stored+tables[i].Size, raw+n
		}
	}
	return min(1, float64(stored)/float64(raw))
}
