package host

import (
	"time"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

const (
	// A snapshot is laid out and sent in pieces. While clients are active, a pause follows each
	// piece. It is as long as the piece took, up to maxRest.
	pieceBytes = 1 << 20
	maxRest    = 5 * time.Millisecond
	// Clients count as active for so long after a request.
	activeFor = 20 * time.Millisecond
)

// pacedView pauses now and then while a whole database is read, so that clients' requests are not
// delayed.
type pacedView struct {
	engine.View
	quit     <-chan struct{}
	requests func() uint64 // changes with each write and each linearizable read
}

func (h *Host) paced(v engine.View) pacedView {
	return pacedView{v, h.life.stop, func() uint64 { return h.View().Applied + h.reads.Load() }}
}

// Scan implements engine.View.
func (u pacedView) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	began, read := time.Now(), 0
	seen, activeUntil := u.requests(), began
	var stopped error
	err := u.View.Scan(s, lo, hi, func(key, value []byte) bool {
		if read += len(key) + len(value); read >= pieceBytes {
			now, pause := time.Now(), time.Duration(0)
			if n := u.requests(); n != seen {
				seen, activeUntil = n, now.Add(activeFor)
			}
			if now.Before(activeUntil) {
				pause = min(now.Sub(began), maxRest)
			}
			if !u.rest(pause) {
				stopped = ErrStopping
				return false
			}
			began, read = time.Now(), 0
		}
		return fn(key, value)
	})
	if stopped != nil {
		return stopped
	}
	return err
}

// rest pauses, and reports whether to go on.
func (u pacedView) rest(pause time.Duration) bool {
	t := time.NewTimer(pause)
	defer t.Stop()
	select {
	case <-u.quit:
		return false
	case <-t.C:
		return true
	}
}
