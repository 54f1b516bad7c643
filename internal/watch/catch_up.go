package watch

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	catchUpRevs   = 1000 // revisions that one step of catching up reads
	catchUpPerRun = 128  // watchers that take such a step before the queue is read again
)

// setBack lets the watchers that were up to date read the changes from revision lag on from
// history, if their ranges have any.
func (s *Stream) setBack(lag, rev int64) {
	s.holding = true
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.watchers {
		if w.behind || w.dead || s.hub.lastChange(w.sub) < lag {
			continue
		}
		w.from = max(w.from, lag)
		w.shown = w.from - 1
		if w.from <= rev {
			w.behind, w.setBack = true, true
			s.behind = append(s.behind, w)
		}
	}
}

// catchUp takes one step through history for watchers that are behind. A watcher that has read up
// to rev is up to date, because the queue has all later changes.
func (s *Stream) catchUp(rev int64) (more bool, err error) {
	s.mu.Lock()
	behind := s.behind
	var run []*watcher
	s.behind = behind[:0]
	for _, w := range behind {
		if len(run) < catchUpPerRun && s.canStep(w) {
			run = append(run, w)
		} else {
			s.behind = append(s.behind, w)
		}
	}
	s.mu.Unlock()
	for _, w := range run {
		done, err := s.catchUpOne(w, rev)
		s.backlogHeader = 0
		if err == nil {
			err = s.cfg.Flush()
		}
		if err != nil {
			return false, err
		}
		s.mu.Lock()
		w.shown = w.from - 1
		if done {
			w.behind = false
		} else {
			s.behind = append(s.behind, w)
		}
		s.mu.Unlock()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.behind) > 0, nil
}

func (s *Stream) catchUpOne(w *watcher, rev int64) (done bool, err error) {
	s.mu.Lock()
	gone, sb, sharing := w.dead, w.sub, int64(len(w.sub.watchers))
	s.mu.Unlock()
	if gone {
		s.endClaim(w)
		return true, nil
	}
	// The range has no changes after revision to, so the watcher skips the later revisions.
	to := min(rev, s.hub.lastChange(sb))
	// A large revision also sets back a watcher that keeps up. One step is no backlog.
	apart := w.setBack && (to-w.from)*sharing < catchUpRevs
	if !apart {
		s.backlogHeader = max(s.backlogHeader, rev)
	}
	if w.large > 0 {
		if err := s.sendLarge(w); err != nil {
			return true, s.fail(w, err)
		}
		return w.from > rev, nil
	}
	p := packer{fragment: s.fragmentSize(w), apart: apart}
	var stop wire.Rev // the change at which a large revision was interrupted
	size := 0
	next, err := s.hub.history.read(s.viewFor(w), sb.r, w.from, to, w.prior,
		func(c wire.Change) bool {
			if !w.wants(&c) {
				return true
			}
			if size += eventSize(&c, w.prior); size <= s.largeResponse {
				p.add(c.Rev.Main, encodeEvent(&c, w.prior))
				return true
			}
			if p.size == 0 || c.Rev.Main == p.open.rev { // else the step ends between two revisions
				stop = c.Rev
			}
			return false
		})
	if w.from < s.viewFor(w).CompactRev() {
		err = wire.ErrCompacted
	}
	switch {
	case err != nil || stop.Main == 0:
	case w.from < stop.Main: // the earlier revisions do not wait for memory
		_, err = s.catchUpOne(w, stop.Main-1)
		return false, err
	case p.fragment > 0:
		p = packer{}
		next, err = stop.Main+1, s.sendFragments(w)
	default:
		if err = s.measure(w, p.size, stop); err == nil {
			return false, nil
		}
	}
	if err != nil {
		return true, s.fail(w, err)
	}
	if next > to {
		next = rev + 1
	}
	w.from = max(next, w.from)
	return w.from > rev, s.send(w, p.end())
}

// fail ends a watcher whose step through history has failed. It returns the errors that end the
// whole stream.
func (s *Stream) fail(w *watcher, err error) error {
	v := s.hub.source.KV()
	compact, reason := v.CompactRev(), ""
	switch {
	case err == errTooLarge: // clients must read their keys again, and go on after this revision
		compact, reason = w.from+1, err.Error()
	case err == wire.ErrFutureRev: // as in endWatchers
		compact = v.Rev()
	case err != wire.ErrCompacted || w.from >= compact:
		return err
	}
	s.mu.Lock()
	w.dead = true
	s.mu.Unlock()
	s.responses++
	return s.cfg.Send(s.compacted(w.id, compact, reason))
}

// canStep reports whether a watcher that is behind can take a step. The caller holds mu.
func (s *Stream) canStep(w *watcher) bool { return w.dead || !s.awaitsMemory(w) }

// allAwaitMemory reports whether no watcher that is behind can take a step. A claim then wakes the
// stream.
func (s *Stream) allAwaitMemory() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(s.behind, s.canStep)
}

func (s *Stream) setCatchingUp(now bool) {
	switch {
	case now && !s.catchingUp:
		s.hub.history.count(1)
	case !now && s.catchingUp:
		s.hub.history.count(-1)
	}
	s.catchingUp = now
}
