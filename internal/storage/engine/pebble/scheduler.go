package pebble

import (
	"fmt"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// scheduler lets pebble run one merge at a time, and none before the first change of the database.
// Until then, a member needs all processors to build its index. And pebble.Open would wait for a
// merge that it has begun.
//
// Pebble's own scheduler cannot replace it: that one can panic when Close cancels a defragmentation
// (see offerPermit). Without the cancellation, Close would wait for a full disk.
//
// There is one permit. It goes from each merge to the next one. A merge that only deletes whole
// tables needs none.
type scheduler struct {
	started sync.Once

	dbMu sync.Mutex             // held during calls of db
	db   pebble.DBForCompaction // nil after Unregister

	mu      sync.Mutex // never held during calls of db: pebble takes its own lock first
	free    bool       // the permit is here
	refused bool       // TrySchedule has refused a merge, and pebble will not ask again
}

// start allows merges. Call it before each change of the database.
func (s *scheduler) start() { s.started.Do(s.Done) }

// TrySchedule implements pebble.CompactionScheduler.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free, s.refused = false, !s.free
	return !s.refused, s
}

// Done implements pebble.CompactionGrantHandle. It passes the permit on, or keeps it.
func (s *scheduler) Done() {
	s.dbMu.Lock()
	defer s.dbMu.Unlock()
	for s.db != nil && !s.offerPermit() {
		if s.keepPermit() {
			return
		}
	}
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

// keepPermit makes the permit free, unless a merge was refused since the last call.
func (s *scheduler) keepPermit() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free, s.refused = !s.refused, false
	return s.free
}

// Register implements pebble.CompactionScheduler.
func (s *scheduler) Register(_ int, db pebble.DBForCompaction) { s.db = db }

// Unregister implements pebble.CompactionScheduler.
func (s *scheduler) Unregister() {
	s.dbMu.Lock()
	defer s.dbMu.Unlock()
	s.db = nil
}

// Pebble reports more than this scheduler needs.

func (*scheduler) UpdateGetAllowedWithoutPermission()                {}
func (*scheduler) Started()                                          {}
func (*scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
