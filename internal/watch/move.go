package watch

import "github.com/cairn-kv/cairn/internal/wire"

// A stream moves when a sick member ends it, and its client creates the watchers again on another
// member. Each of them resumes after the last revision that the client has seen for it.

// acceptsProgress reports whether a watcher may get a response without events at any time. etcd
// sends none to the other, plain watchers, so their programs may read the first event unchecked.
func (s *Stream) acceptsProgress(w *watcher) bool { return w.notify || s.cfg.HidesProgress }

// HasPlainWatcher reports whether some watcher does not accept progress.
func (s *Stream) HasPlainWatcher() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.watchers {
		if !w.dead && !s.acceptsProgress(w) {
			return true
		}
	}
	return false
}

// PrepareMove reports whether all watchers can resume elsewhere. If so, those that accept progress
// get their revision. It may wait for the disk.
func (s *Stream) PrepareMove() bool {
	var plain []*watcher
	s.mu.Lock()
	for _, w := range s.watchers {
		if !w.dead && !s.acceptsProgress(w) {
			plain = append(plain, w)
		}
	}
	s.mu.Unlock()
	for _, w := range plain {
		if !s.canResume(w) {
			return false
		}
	}
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	s.signal()
	return true
}

// canResume reports whether a watcher would get exactly its missing events after a move without
// progress, as far as this member knows.
func (s *Stream) canResume(w *watcher) bool {
	view, told := s.hub.source.KV(), w.told.Load()
	switch {
	case told > 0:
		return told+1 >= view.CompactRev()
	case w.start > 0:
		return w.start >= view.CompactRev()
	case w.createdAt < view.CompactRev():
		return false
	}
	// etcd's Go client resumes such a watcher at the revision of its creation, and not after it. So
	// its program would get a change that is older than the watch.
	older := false
	err := view.RestOfRevision(w.sub.r, wire.Rev{Main: w.createdAt}, false,
		func(c wire.Change) bool {
			older = w.wants(&c)
			return !older
		})
	return err == nil && !older
}
