package watch

import (
	"time"

	"github.com/cairn-kv/cairn/internal/watch/prompt"
)

// unasked is what a stream needs to send progress while its client polls. Only Run uses it.
type unasked struct {
	prompt.Schedule
	asked bool        // the last round had a progress request
	on    bool        // the window was open after the last round, and all watchers want progress
	told  int64       // the client knows that all watchers have reached this revision
	timer *time.Timer // wakes the stream for its turn; nil before the first wait
}

// sendUnasked runs after each round. It sends the revision of that round, under the same condition
// as the response to a progress request. So it passes no event.
func (s *Stream) sendUnasked() error {
	u := &s.unasked
	if !u.on && !u.asked {
		return nil
	}
	now, rev := time.Now(), s.delivered // only this goroutine changes delivered
	if u.asked {
		u.Asked(now)
		u.asked, u.on = false, s.everyWatcher(func(w *watcher) bool { return w.notify })
	}
	if u.on = u.on && u.Open(now); !u.on {
		return nil
	}
	if u.told >= rev || s.everyWatcher(func(w *watcher) bool { return w.told.Load() == rev }) {
		u.told = rev
		s.hub.wakeAfter(s, rev)
		return nil
	}
	if wait := u.Wait(&s.hub.unasked, now); wait > 0 {
		if u.timer == nil {
			u.timer = time.AfterFunc(wait, s.signal)
		} else {
			u.timer.Reset(wait)
		}
		return nil
	}
	watchers := 0
	ready := s.everyWatcher(func(w *watcher) bool {
		watchers++
		return w.notify && w.reached(rev)
	})
	u.Sent(now, watchers)
	s.hub.wakeAfter(s, rev)
	if !ready {
		return nil
	}
	if err := s.sendProgress(rev); err != nil {
		return err
	}
	return s.cfg.Flush()
}

// wakeAfter wakes a stream once, when the revision is not rev any more.
func (h *Hub) wakeAfter(s *Stream, rev int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rev != rev {
		s.signal()
	} else {
		h.curious[s] = struct{}{}
	}
}
