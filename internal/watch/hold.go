package watch

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
)

// holdTime bounds a hold, because the client of a stream may have stopped reading.
const holdTime = 10 * time.Second

// hold delays compactions for a stream whose changes did not fit into its queue. Otherwise a large
// deletion and a compaction would cancel watchers whose clients have read everything.
type hold struct {
	from  int64 // first revision that was not queued; 0 for no hold
	until time.Time
}

func (h *hold) begin(rev int64) {
	if h.from == 0 {
		*h = hold{rev, time.Now().Add(holdTime)}
	}
}

// Holds reports whether the compaction at rev should wait before it removes records.
func (h *Hub) Holds(rev int64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for s := range h.streams {
		// The events of rev itself need the previous values.
		if from := s.hold.from; from != 0 && from <= rev && time.Now().Before(s.hold.until) {
			return true
		}
	}
	return false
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
