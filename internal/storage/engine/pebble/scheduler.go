package pebble

import (
	"fmt"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/base/slowlock"
)

// scheduler lets pebble run as many merges as its backlog needs, up to Options.Merges. It allows
// none before the first change of the database. Until then, a member needs all processors to build
// its index. And pebble.Open would wait for a merge that it has begun.
//
// Pebble's own scheduler cannot replace it: that one can panic when Close cancels a defragmentation
// (see offerPermit). Without the cancellation, Close would wait for a full disk.
//
// Each merge has a permit, unless it only deletes whole tables.
type scheduler struct {
	started sync.Once
	permits func() int // how many pebble wants now; it takes no lock

	dbMu slowlock.Mutex         // held during calls of db, which may wait for the disk
	db   pebble.DBForCompaction // nil after Unregister

	mu      sync.Mutex // never held during calls of db: pebble takes its own lock first
	open    bool       // from start to Unregister
	taken   int        // permits
	refused bool       // pebble may wait for a permit, and will not ask again
}

// start allows merges. Call it before each change of the database.
func (s *scheduler) start() {
	s.started.Do(func() {
		s.mu.Lock()
		s.open = true
		s.mu.Unlock()
		s.offerPermits()
	})
}

// free reports whether a merge may begin. The caller holds mu.
func (s *scheduler) free() bool { return s.open && s.taken < s.permits() }

// TrySchedule implements pebble.CompactionScheduler.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused = !s.free(); !s.refused {
		s.taken++
	}
	return !s.refused, s
}

// Done implements pebble.CompactionGrantHandle.
func (s *scheduler) Done() {
	s.mu.Lock()
	s.taken--
	s.mu.Unlock()
	s.offerPermits()
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler. Pebble calls it after a
// flush, and holds its own lock. So an offer needs a goroutine, which Unregister waits for or makes
// return at once.
func (s *scheduler) UpdateGetAllowedWithoutPermission() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused && s.free() {
		go s.offerPermits()
	}
}

// offerPermits begins merges until pebble needs no more, or no permit is free.
func (s *scheduler) offerPermits() {
	s.dbMu.Lock()
	defer s.dbMu.Unlock()
	s.mu.Lock()
	for s.db != nil && s.refused && s.free() {
		s.refused = false
		s.taken++
		s.mu.Unlock()
		begun := s.offerPermit()
		s.mu.Lock()
		if begun {
			s.refused = true // pebble waits until it has declined a permit
		} else {
			s.taken--
		}
	}
	s.mu.Unlock()
}

// offerPermit reports whether pebble has begun a merge.
//
// Pebble 2.1 remembers a refused merge even if Close cancels it, and panics at the next offer. It
// has then forgotten that merge, and changed nothing else.
func (s *scheduler) offerPermit() (taken bool) {
	defer func() {
		switch p := recover(); {
		case p == nil:
		case strings.Contains(fmt.Sprint(p), "did not find manual compaction"):
			taken = s.offerPermit()
		default:
			panic(p)
		}
	}()
	return s.db.Schedule(s)
}

// Register implements pebble.CompactionScheduler.
func (s *scheduler) Register(_ int, db pebble.DBForCompaction) {
	s.db, s.permits = db, db.GetAllowedWithoutPermission
}

// Unregister implements pebble.CompactionScheduler.
func (s *scheduler) Unregister() {
	s.dbMu.Lock()
	defer s.dbMu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.db, s.open = nil, false
}

// Pebble reports more than this scheduler needs.

func (*scheduler) Started()                                          {}
func (*scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
