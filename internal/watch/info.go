package watch

import (
	"cmp"
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Info describes one watcher for people.
type Info struct {
	Label     any // of the stream's configuration
	Range     wire.Range
	Since     time.Time
	Delivered int64 // revision up to which the client was sent everything
	Waiting   int64 // number of later revisions
	First     int64 // the first revision that the client has asked for
	NoPut     bool  // the filters of the request
	NoDelete  bool
}

// Watchers calls fn for the watchers whose range has keys in common with r, until fn returns false.
func (h *Hub) Watchers(r wire.Range, fn func(Info) bool) {
	h.mu.Lock()
	streams := make([]*Stream, 0, len(h.streams))
	for s := range h.streams {
		streams = append(streams, s)
	}
	h.mu.Unlock()
	for _, s := range streams {
		if !s.each(r, fn) {
			return
		}
	}
}

func (s *Stream) each(r wire.Range, fn func(Info) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hub.mu.Lock()
	rev, delivered := s.hub.rev, s.delivered
	if !s.delivering && len(s.queue) == 0 && !s.lagging() {
		delivered = rev
	}
	s.hub.mu.Unlock()
	for of, sb := range s.subs {
		if !of.Overlaps(r) {
			continue
		}
		for _, w := range sb.watchers {
			if w.dead {
				continue
			}
			i := Info{Label: s.cfg.Label, Range: of, Since: time.Unix(w.since, 0),
				Delivered: delivered, First: cmp.Or(w.start, w.createdAt+1), NoPut: w.noPut,
				NoDelete: w.noDelete}
			if w.behind {
				i.Delivered = w.shown
			}
			i.Waiting = max(0, rev-i.Delivered)
			if !fn(i) {
				return false
			}
		}
	}
	return true
}
