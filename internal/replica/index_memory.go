package replica

import (
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/replica/quota"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// indexMemory is the part of Shared that knows whether the index fits into the memory.
type indexMemory struct {
	indexLimits  quota.IndexLimits
	indexLimit   atomic.Int64
	reachedLimit atomic.Int64 // notes.Notes.ReachedIndexLimit
	// The replica's own view follows only the log, and misses what a compaction frees later.
	lastIndex atomic.Pointer[indexMeasurement]
}

type indexMeasurement struct {
	bytes   int64
	removed int64 // quota.IndexFacts.Removed
}

// LoadedIndex sets the limit of the index for a database that is put into use. It reports whether
// the index is beyond the planned limit, and has got a higher one.
func (s *space) LoadedIndex(v *machine.View) (raised bool) {
	if !v.NoSpace() && !s.raised.Load() { // a full index has stopped nobody, as that of a learner
		s.reachedLimit.Store(0)
	}
	limit := s.indexLimits.For(v.KV.Memory().Index, s.reachedLimit.Load())
	s.lastIndex.Store(&indexMeasurement{}) // that of another database must not meet the new limit
	s.indexLimit.Store(limit)
	return limit != s.indexLimits.Planned
}

// MeasuredIndex tells the size of the index after the compaction at the revision removed.
func (s *indexMemory) MeasuredIndex(bytes, removed int64) {
	s.lastIndex.Store(&indexMeasurement{bytes, removed})

	index := quota.Index{Bytes: bytes, Limit: s.indexLimit.Load()}
	switch {
	case index.Full():
		s.reachedLimit.Store(index.Limit)
	case index.Ample():
		s.reachedLimit.Store(0)
	}
}

// Index returns the size of the index in a view, and its limit.
func (s *indexMemory) Index(v *machine.View) quota.Index {
	return quota.Index{Bytes: v.KV.Memory().Index, Limit: s.indexLimit.Load()}
}

func (s *indexMemory) measuredIndex() (_ quota.Index, removed int64) {
	last := s.lastIndex.Load()
	return quota.Index{Bytes: last.bytes, Limit: s.indexLimit.Load()}, last.removed
}

// IndexFull is the event that the member proposes the alarm NOSPACE for lack of memory.
type IndexFull struct{ quota.Index }

// guardIndex raises the alarm when the index has reached its limit.
func (r *Replica) guardIndex(now time.Duration) {
	s := r.shared
	index, removed := s.measuredIndex()
	me, listed := r.view.Cluster.Member(s.id)
	f := quota.IndexFacts{Index: index, Compacted: r.view.KV.CompactRev(),
		Removed: removed, Alarmed: r.view.NoSpace(), Learner: !listed || me.IsLearner,
		BesideEtcd: s.Status().SparesEtcd}
	if r.leader != 0 && r.failure() == nil && r.indexWatch.Observe(now, f) {
		r.event(&IndexFull{f.Index})
		r.proposeOwn(nil, 0, wire.KindAlarm, s.ownNoSpace())
	}
}
