package listener

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
)

const (
	// mostUnreserved is the highest limit of unreserved.
	mostUnreserved = 128 << 20
	// A connection that has at most smallHold bytes of it never loses a stream for that.
	smallHold = 128 << 10
	// calmAfter is the number of seconds after a burst until a client has its usual settings again.
	calmAfter = 2
)

// unreserved counts the memory that HTTP/2 clients take without asking: for new streams, and for
// the data within their first windows. Beyond its limit, connections that have more than an equal
// share lose their newest streams.
type unreserved struct {
	limit int64
	bytes atomic.Int64
	crowd atomic.Int64 // connections with more than smallHold bytes; only they count
	// arrived is what complete requests wait for in the Budget. They are in memory meanwhile.
	arrived atomic.Int64
}

func (u *unreserved) getsShort() bool { return u.bytes.Load() > u.limit/16 }

// shedding is what a connection needs to end single streams. Only the reader can do that, and only
// between two frames: the server must learn of it, too.
type shedding struct {
	reported   int64 // its part of unreserved.bytes
	due        bool  // the reader has to call shed
	overdue    int   // sweeps at which it has not done so
	woken      bool  // a deadline interrupts the reader for that
	othersWait bool  // for the Budget, at the last sweep
	fewStreams bool  // the client has a lower limit of streams than the server has set
}

// report updates the connection's part of the unreserved memory.
func (f *frames) report() {
	n, u := f.loose, &f.budget.unreserved
	if n <= smallHold {
		n = 0
	}
	switch {
	case n == f.reported:
		return
	case n == 0:
		u.crowd.Add(-1)
	case f.reported == 0:
		u.crowd.Add(1)
	}
	u.bytes.Add(n - f.reported)
	f.reported = n
}

func (f *frames) holdsTooMuch() bool {
	u := &f.budget.unreserved
	return f.reported > 0 && u.bytes.Load() > u.limit && f.reported > u.limit/u.crowd.Load()
}

// blocks reports whether a message keeps memory from others, and does not use it. The streams of a
// connection share one link, so the bytes of all of them count.
func (f *frames) blocks(s *stream, tick int64) bool {
	if s.reserved == 0 {
		return s.queued != nil && f.laneOf(s).reserved > 0 && f.stuck(tick) > bodyWithin
	}
	silent := tick - max(f.progressed, s.began)
	if f.othersWait && s.claim != nil {
		return tooSlow(min(f.progress-s.before, 2*f.budget.perConnection()), tick-s.began, silent)
	}
	return f.laneOf(s).queue.Len() > 0 && silent > silentWithin
}

// sweep implements holder.
func (f *frames) sweep(tick int64, waiting int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.gone {
		return
	}
	if tick-f.pressed > calmAfter && f.queued() <= mostQueued {
		f.restoreSettings()
	}
	f.othersWait = waiting > 1 || waiting == 1 && !f.asks()
	f.coupled = f.coupled || f.stuck(tick) > coupledAfter
	f.settle()
	f.due = f.holdsTooMuch()
	if f.othersWait && f.large.reserved > 0 || f.queued() > 0 {
		for _, s := range f.streams.all() { // in any order
			f.due = f.due || f.blocks(s, tick)
		}
	}
	switch f.overdue++; {
	case !f.due:
		f.overdue = 0
	case f.overdue > bodyWithin:
		go f.conn.end(http2.ErrCodeEnhanceYourCalm,
			"the client has stopped in the middle of a frame, and others need its memory")
	default:
		f.woken = true
		_ = f.conn.SetReadDeadline(longAgo)
	}
}

func (f *frames) restoreSettings() {
	if f.narrow {
		f.setNarrow(false)
	}
	if f.fewStreams {
		f.fewStreams = false
		f.set(http2.SettingMaxConcurrentStreams, f.maxStreams)
	}
}

// wasWoken reports whether sweep has set the deadline of a read, and removes it then.
func (f *frames) wasWoken() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	woken := f.woken
	f.woken = false
	return woken && f.conn.SetReadDeadline(time.Time{}) == nil
}

// shed ends the streams that block others, and the newest ones if the connection holds too much.
func (f *frames) shed() {
	f.due, f.overdue = false, 0
	all, tick := f.streams.all(), f.budget.tick.Load()
	blocking := slices.DeleteFunc(slices.Collect(maps.Values(all)), // in any order
		func(s *stream) bool { return !f.blocks(s, tick) })
	for _, s := range blocking {
		f.reset(s, "memory is short, and the requests of the connection arrive too slowly")
	}
	if f.report(); !f.holdsTooMuch() {
		return
	}
	f.pressed = tick
	f.limitStreams()
	enough := max(smallHold, f.loose-f.loose/8) // so that the next frame does not lead here again
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(all))) {
		if f.report(); f.loose <= enough && !f.holdsTooMuch() {
			break
		}
		if s := all[id]; s.loose > 0 {
			f.reset(s, "the connection has too many unfinished requests")
		}
	}
}

// limitStreams makes the client wait with new streams. gRPC repeats a refused call only once.
func (f *frames) limitStreams() {
	if f.fewStreams || !f.greeted {
		return
	}
	all, unanswered := f.streams.all(), 0
	for _, s := range all { // in any order
		if !s.answered {
			unanswered++
		}
	}
	f.fewStreams = true
	f.set(http2.SettingMaxConcurrentStreams, min(f.maxStreams, uint32(len(all)-unanswered/2)))
}

// reset ends a stream for both sides. REFUSED_STREAM promises that the call has had no effect.
// After INTERNAL_ERROR, clients open their watches and keep-alives again.
func (f *frames) reset(s *stream, reason string) {
	code := http2.ErrCodeRefusedStream
	if s.spoke {
		code = http2.ErrCodeInternal
	}
	f.send(frameReset, s.id, word(uint32(code)))
	f.resets = appendFrame(f.resets, frameReset, s.id, word(uint32(http2.ErrCodeCancel)))
	f.earn(framesPerAnswer)
	f.drop(s.id)
	f.conn.logs.streams.Warn("refused a stream", "remote-addr", f.conn.addr.String(),
		"reason", reason)
}
