package redirect

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// ProgressWithin is the time that a watch gets to send its revision before it ends.
const ProgressWithin = 50 * time.Millisecond

const forever time.Duration = math.MaxInt64

// OpenStream is an open stream that a sick member may end.
type OpenStream struct {
	call  Call
	end   func(error)
	until time.Time // before this time, the stream does not move

	watch       atomic.Pointer[watch.Stream] // nil for a keep-alive stream
	leaving     atomic.Bool                  // moveWatch runs, or has succeeded
	shortestTTL atomic.Int64                 // of the leases that it has renewed, in seconds
}

type openStreamKey struct{}

// StreamIn returns the stream of a context, or one that nobody looks at.
func StreamIn(ctx context.Context) *OpenStream {
	if s, ok := ctx.Value(openStreamKey{}).(*OpenStream); ok {
		return s
	}
	return new(OpenStream)
}

// SetWatch names the watchers of a stream.
func (s *OpenStream) SetWatch(w *watch.Stream) { s.watch.Store(w) }

// Renewed notes the TTL of a lease that the stream has renewed.
func (s *OpenStream) Renewed(ttlSeconds int64) {
	if old := s.shortestTTL.Load(); ttlSeconds > 0 && (old == 0 || ttlSeconds < old) {
		s.shortestTTL.Store(ttlSeconds)
	}
}

// openStreams are the open streams that a sick member ends.
type openStreams struct {
	mu        sync.Mutex
	open      map[*OpenStream]struct{}
	sickSince time.Time // zero while the member keeps its clients
}

func (m *openStreams) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// sickFor has no limit while the member keeps its clients.
func (m *openStreams) sickFor() (d time.Duration) {
	d = forever
	m.locked(func() {
		if !m.sickSince.IsZero() {
			d = time.Since(m.sickSince)
		}
	})
	return d
}

// move ends the streams that must move.
func (m *openStreams) move(h wire.Health, electionTimeout time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !h.Sick() || !h.Redirects() {
		m.sickSince = time.Time{}
		return
	}
	if m.sickSince.IsZero() {
		m.sickSince = now
	}
	err := wire.Unavailable(h.Cause.Text())
	for s := range m.open {
		if !s.call.needsAnother(h) || now.Before(s.until) {
			continue
		}
		w := s.watch.Load()
		use := streamUse{plain: w != nil && w.HasPlainWatcher(),
			ttl: time.Duration(s.shortestTTL.Load()) * time.Second}
		switch {
		case now.Sub(m.sickSince) < s.call.patience(h, use, electionTimeout):
		case w == nil || h.Cause == wire.CauseCorrupt:
			delete(m.open, s)
			s.end(err)
		case s.leaving.CompareAndSwap(false, true):
			s.until = now.Add(electionTimeout) // the next attempt, if the stream stays
			go s.moveWatch(w, err)
		}
	}
}

// moveWatch ends a watch stream, unless that would harm one of its watchers. The stream then stays,
// as it does with etcd.
func (s *OpenStream) moveWatch(w *watch.Stream, err error) {
	if !w.PrepareMove() {
		s.leaving.Store(false)
		return
	}
	time.AfterFunc(ProgressWithin, func() { s.end(err) })
}
