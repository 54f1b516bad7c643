// Package prompt decides when a watch stream gets progress that it has not asked for. Members and
// the gRPC proxy use it. The reasons are in docs/decisions/reads.md#unasked-progress.
package prompt

import (
	"sync"
	"time"
)

const (
	// A stream polls while it has made PollRequests progress requests within PollPeriod. Two may be
	// a single question: a server drops a request while a watcher is behind, so clients repeat it.
	PollRequests = 3
	PollPeriod   = time.Second
	// Window is how long after a request a polling stream gets progress unasked. The API server of
	// Kubernetes does not ask again for this time. After it, a read that waits asks at once.
	Window = 100 * time.Millisecond
	// Spacing is the mean time between two such responses of a server, for all streams together.
	// Each one costs its client CPU time, and an API server has a stream for each resource.
	Spacing = 4 * time.Millisecond
	// perWatcher is the pause of a stream after a response, for each of its watchers: the client
	// passes the response to all of them.
	perWatcher = 20 * time.Microsecond
)

// Budget gives turns to the streams of a server, in the order in which they need them. It saves up
// the turns of one Window, so that after a single write, several streams get progress at once.
type Budget struct {
	mu   sync.Mutex
	last time.Time // of the last turn
}

// take returns the next turn, which may be in the past. It fails if there is none before end.
func (b *Budget) take(now, end time.Time) (turn time.Time, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	turn = later(b.last, now.Add(-Window)).Add(Spacing)
	if !turn.Before(end) {
		return turn, false
	}
	b.last = turn
	return turn, true
}

// Schedule is the state of one stream.
type Schedule struct {
	requests [PollRequests]time.Time // the newest is the first

	end    time.Time // of the window
	rested time.Time // the end of the pause after the last response
	turn   time.Time // of the next response; zero if the stream has not taken one
}

// Asked records a progress request. It opens a window if the stream polls.
func (s *Schedule) Asked(now time.Time) {
	copy(s.requests[1:], s.requests[:])
	s.requests[0] = now
	if now.Sub(s.requests[PollRequests-1]) <= PollPeriod {
		s.end = now.Add(Window)
	}
}

// Open reports whether the stream has polled during the last Window.
func (s *Schedule) Open(now time.Time) bool { return now.Before(s.end) }

// Wait returns how long an open stream has to wait before it sends progress. Without a turn in its
// window, it waits for the end of the window. Further calls before Sent take no further turn.
func (s *Schedule) Wait(b *Budget, now time.Time) time.Duration {
	if s.turn.IsZero() {
		turn, ok := b.take(now, s.end)
		if !ok {
			return s.end.Sub(now)
		}
		s.turn = later(turn, s.rested)
	}
	return max(0, s.turn.Sub(now))
}

// Sent records that the stream has used its turn.
func (s *Schedule) Sent(now time.Time, watchers int) {
	s.turn, s.rested = time.Time{}, now.Add(time.Duration(watchers)*perWatcher)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
