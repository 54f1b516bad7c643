package watch

import (
	"context"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// holdTime ends the hold of a stream without progress: its client may have stopped reading.
	holdTime = 10 * time.Second
	// longestHold ends that of a stream that never catches up.
	longestHold = 2 * time.Minute
)

// hold delays compactions for a stream whose changes did not fit into its queue. Otherwise a large
// deletion and a compaction would cancel watchers whose clients have read everything.
type hold struct {
	from  int64 // first revision that was not queued; 0 for no hold
	began time.Time
	moved time.Time // of the last progress
}

func (h *hold) begin(rev int64) {
	if h.from == 0 {
		*h = hold{rev, time.Now(), time.Now()}
	}
}

// Holds reports whether the compaction at rev should wait before it removes records.
func (h *Hub) Holds(rev int64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for s := range h.streams {
		// The events of rev itself need the previous values.
		if from := s.hold.from; from != 0 && from <= rev && s.holdLasts() {
			return true
		}
		if s.queuedCold.delays(rev) || s.takenCold.delays(rev) {
			return true
		}
	}
	return false
}

// delays is Holds for a hold without progress.
func (h *hold) delays(rev int64) bool {
	return h.from != 0 && h.from <= rev && time.Since(h.began) < holdTime
}

// endColdHold is called when the taken events are sent. Only its goroutine changes takenCold.
func (s *Stream) endColdHold() {
	if s.takenCold.from != 0 {
		s.hub.mu.Lock()
		defer s.hub.mu.Unlock()
		s.takenCold = hold{}
	}
}

// holdLasts needs the hub's mutex.
func (s *Stream) holdLasts() bool {
	return time.Since(s.hold.began) < longestHold &&
		(s.reserving.Load() > 0 || time.Since(s.hold.moved) < holdTime)
}

func (s *Stream) renewHold() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.hold.moved = time.Now()
}

// reserve waits for memory. The hold lasts meanwhile, because the client is not the cause.
func (s *Stream) reserve(ctx context.Context, size int64) (wire.Holder, error) {
	s.reserving.Add(1)
	defer s.reserving.Add(-1)
	defer s.renewHold()
	return s.cfg.Reserve(ctx, size)
}

// endHold ends the hold if all watchers that were set back are up to date again.
func (s *Stream) endHold() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.ContainsFunc(s.behind, func(w *watcher) bool { return w.setBack }) {
		return
	}
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.holding, s.hold = false, hold{}
	s.hold.begin(s.lagFrom)
}

// viewFor returns the history that a watcher may read.
func (s *Stream) viewFor(w *watcher) mvcc.View {
	if w.setBack {
		return s.hub.source.KV().WithUnremoved()
	}
	return s.hub.source.KV()
}
