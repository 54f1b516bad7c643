package watch

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

var errTooLarge = errors.New("cairn: the events of one revision do not fit into the memory of " +
	"this member: watch with fragment or without prev_kv, or raise --memory-limit")

// claimTime is how long reserved memory waits for its stream, whose client may have stopped
// reading. A stream that comes later claims the memory again.
const claimTime = 5 * time.Second

// claimAtOnce is how long the whole stream waits for a new claim. So it gets free memory even if
// its rounds take longer than claimTime.
const claimAtOnce = 5 * time.Millisecond

// claim is the wait of one watcher for memory. A stream has one claim at a time.
type claim struct {
	watcher *watcher
	cancel  context.CancelFunc
	ready   atomic.Bool      // the wait is over
	memory  chan wire.Holder // gives nil if the stream comes too late
}

// beginClaim waits for memory in another goroutine, so that the stream goes on.
func (s *Stream) beginClaim(w *watcher, size int64) {
	ctx, cancel := context.WithCancel(s.ctx)
	c := &claim{watcher: w, cancel: cancel, memory: make(chan wire.Holder)}
	s.claim = c
	go func() {
		defer close(c.memory)
		holder, err := s.reserve(ctx, size)
		if err != nil {
			return // the watcher or the stream has ended
		}
		c.ready.Store(true)
		s.signal()
		select {
		case c.memory <- holder:
			return
		case <-ctx.Done():
		case <-time.After(claimTime):
		}
		holder.Sent(0, true)
	}()
}

// endClaim ends the claim of w, if it has one.
func (s *Stream) endClaim(w *watcher) {
	if c := s.claim; c != nil && c.watcher == w {
		c.cancel()
		s.claim = nil
	}
}

// awaitsMemory reports whether w waits for its own claim, or for the end of another one.
func (s *Stream) awaitsMemory(w *watcher) bool {
	c := s.claim
	return w.large > 0 && c != nil && (c.watcher != w || !c.ready.Load())
}

// measure sets w.large. The events before the change at from have the given size.
func (s *Stream) measure(w *watcher, size int, from wire.Rev) error {
	most := min(s.hub.source.KV().MaxAnswer(), cmp.Or(s.cfg.MaxResponse, math.MaxInt64))
	w.large = int64(headRoom + size)
	err := s.readRest(w, from, func(c wire.Change) bool {
		w.large += int64(eventSize(&c, w.prior))
		return w.large <= most
	})
	if err == nil && w.large > most {
		return errTooLarge
	}
	return err
}

// sendLarge sends the measured revision of w if there is memory for it. Otherwise it claims some.
func (s *Stream) sendLarge(w *watcher) error {
	var p packer
	if s.awaitsMemory(w) {
		return nil
	}
	if s.claim != nil {
		p.open.holder = <-s.claim.memory
		s.endClaim(w)
	}
	if p.open.holder == nil && s.cfg.Reserve != nil {
		s.beginClaim(w, w.large)
		select {
		case p.open.holder = <-s.claim.memory:
			s.endClaim(w)
		case <-time.After(claimAtOnce):
		}
		if p.open.holder == nil {
			return nil
		}
	}
	err := s.readRest(w, wire.Rev{Main: w.from}, func(c wire.Change) bool {
		p.add(c.Rev.Main, encodeEvent(&c, w.prior))
		return true
	})
	// The response is small if a compaction has removed the previous values meanwhile.
	if p.open.holder != nil && (err != nil || p.size < s.largeResponse) {
		p.open.holder.Sent(0, true)
		p.open.holder = nil
	}
	if err != nil {
		return err
	}
	w.from, w.large = w.from+1, 0
	return s.send(w, p.end())
}

// sendFragments sends the next revision of w, with memory for one fragment at a time. Other
// watchers of the stream wait, because clients expect no other response between fragments.
func (s *Stream) sendFragments(w *watcher) (err error) {
	if s.claim != nil { // its memory could be what the fragments wait for
		s.endClaim(s.claim.watcher)
	}
	for from, more := (wire.Rev{Main: w.from}), true; more && err == nil; {
		var p packer
		if s.cfg.Reserve != nil && s.cfg.FragmentBytes > s.largeResponse {
			if p.open.holder, err = s.reserve(s.ctx, int64(s.cfg.FragmentBytes)); err != nil {
				return err
			}
		}
		more = false
		err = s.readRest(w, from, func(c wire.Change) bool {
			from, more = c.Rev, p.size > 0 && p.size+eventSize(&c, w.prior) >= s.cfg.FragmentBytes
			if !more {
				p.add(c.Rev.Main, encodeEvent(&c, w.prior))
			}
			return !more
		})
		if err != nil || p.size == 0 {
			if p.open.holder != nil {
				p.open.holder.Sent(0, true)
			}
			return err
		}
		parts := p.end()
		if more {
			parts[0].flags, parts[0].last = flagFragment, 0
		}
		err = s.send(w, parts)
	}
	return err
}

// readRest calls fn for the changes of one revision that w wants, from the change at from on.
func (s *Stream) readRest(w *watcher, from wire.Rev, fn func(wire.Change) bool) (err error) {
	wanted := func(c wire.Change) bool { return !w.wants(&c) || fn(c) }
	s.hub.history.inTurns(wanted, func(fn func(wire.Change) bool) {
		err = s.viewFor(w).RestOfRevision(w.sub.r, from, w.prior, fn)
	})
	if from.Main < s.viewFor(w).CompactRev() {
		return wire.ErrCompacted
	}
	return err
}
