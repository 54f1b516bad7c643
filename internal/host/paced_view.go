package host

import (
	"time"

	"github.com/cairn-kv/cairn/internal/pace"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// pieceBytes is the size of one step of a scan.
const pieceBytes = 1 << 20

// pacedView pauses now and then while a whole database is read, so that clients' requests are not
// delayed.
type pacedView struct {
	engine.View
	quit     <-chan struct{}
	requests func() uint64
}

// requests changes with each write, and with each read that needs a read index.
func (h *Host) requests() uint64 { return h.View().Applied + h.reads.Load() }

func (h *Host) paced(v engine.View) engine.View { return pacedView{v, h.life.stop, h.requests} }

// Scan implements engine.View.
func (u pacedView) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	began, read := time.Now(), 0
	pacer := pace.New(u.requests)
	var stopped error
	err := u.View.Scan(s, lo, hi, func(key, value []byte) bool {
		if read += len(key) + len(value); read >= pieceBytes {
			if !u.rest(pacer.Pause(began)) {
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
