package watch

import (
	"maps"
	"slices"
	"time"
)

func (s *Stream) tickIfDue(ticker *time.Timer) error {
	if !s.tickDue.Load() {
		return nil
	}
	s.tickDue.Store(false)
	ticker.Reset(s.cfg.ProgressInterval)
	return s.tick()
}

// tick sends progress to the watchers that asked for it and have had no response since the last
// tick.
func (s *Stream) tick() error {
	s.mu.Lock()
	watchers := slices.Collect(maps.Values(s.watchers)) // the round confirms their creation
	s.mu.Unlock()
	if _, err := s.Round(); err != nil {
		return err
	}
	s.mu.Lock()
	rev := s.delivered // later changes are still in the queue
	var ids []int64
	for _, w := range watchers {
		if w.notify && !w.sent && w.reached(rev) {
			ids = append(ids, w.id)
		}
		w.sent = false
	}
	if len(s.behind) > 0 {
		s.signal()
	}
	s.mu.Unlock()
	slices.Sort(ids)
	for _, id := range ids {
		if err := s.cfg.Send(s.response(rev, id, 0, payload{})); err != nil {
			return err
		}
	}
	return s.cfg.Flush()
}

// reached reports whether the watcher has got everything up to rev, and may be told so. A watcher
// that begins at a later revision may not.
func (w *watcher) reached(rev int64) bool {
	return !w.behind && !w.dead && w.from <= rev+1 && w.start <= rev
}

// everyWatcher reports whether the stream has watchers, and ok holds for all of them.
func (s *Stream) everyWatcher(ok func(*watcher) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.watchers {
		if !ok(w) {
			return false
		}
	}
	return len(s.watchers) > 0
}

// sendProgress tells the client that all watchers have reached rev.
func (s *Stream) sendProgress(rev int64) error {
	s.unasked.told = rev
	return s.cfg.Send(s.response(rev, progressID, 0, payload{}))
}
