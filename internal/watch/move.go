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
func (s *Stream) PrepareMove() bool { return s.prepareEnd(s.canResume) }

// PrepareReopen is PrepareMove for a stream that cannot go on. It accepts that a watcher gets the
// change of the revision at which it was created: only the loss of a watcher is worse than staying.
func (s *Stream) PrepareReopen() bool { return s.prepareEnd(s.hasHistory) }

func (s *Stream) prepareEnd(resumes func(*watcher) bool) bool {
	var plain []*watcher
	s.mu.Lock()
	for _, w := range s.watchers {
		if !w.dead && !s.acceptsProgress(w) {
			plain = append(plain, w)
		}
	}
	s.mu.Unlock()
	for _, w := range plain {
		if !resumes(w) {
			return false
		}
	}
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	s.signal()
	return true
}

// hasHistory reports whether a watcher would resume at a revision that is not compacted.
func (s *Stream) hasHistory(w *watcher) bool {
	compacted, told := s.hub.source.KV().CompactRev(), w.told.Load()
	switch {
	case told > 0:
		return told+1 >= compacted
	case w.start > 0:
		return w.start >= compacted
	}
	return w.createdAt >= compacted
}

// canResume reports whether a watcher would get exactly its missing events after a move without
// progress, as far as this member knows.
func (s *Stream) canResume(w *watcher) bool {
	if !s.hasHistory(w) {
		return false
	}
	if w.told.Load() > 0 || w.start > 0 {
		return true
	}
	// etcd's Go client resumes such a watcher at the revision of its creation, and not after it. So
	// its program would get a change that is older than the watch.
	older := false
	err := s.hub.source.KV().RestOfRevision(w.sub.r, wire.Rev{Main: w.createdAt}, false,
		func(c wire.Change) bool {
			older = w.wants(&c)
			return !older
		})
	return err == nil && !older
}
