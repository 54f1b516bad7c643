package pebble

import (
	"log/slog"
	"sync"
	"time"
)

const (
	// Commits that wait for less than longStall are usual under a heavy load.
	longStall = time.Second
	// Pebble repeats failed work at once, so at most one warning is logged in each warnEvery.
	warnEvery = 10 * time.Second
)

// warnings tells the operator about trouble in the background, which no caller sees as an error.
// Pebble calls it with its own lock held, and the log may block. So another goroutine writes the
// warning, and further warnings are dropped meanwhile.
type warnings struct {
	log *slog.Logger

	mu      sync.Mutex
	writing bool
	next    time.Time   // no warning is logged before it
	stall   *time.Timer // of the last stall
	closed  bool
	wg      sync.WaitGroup
}

func (w *warnings) failed(err error) {
	w.warn("background work of the database has failed", "error", err.Error())
}

func (w *warnings) stalled(reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stall = time.AfterFunc(longStall, func() {
		w.warn("writes wait for the database", "reason", reason)
	})
}

// resumed follows each call of stalled.
func (w *warnings) resumed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stall.Stop()
}

func (w *warnings) warn(msg string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || w.writing || time.Now().Before(w.next) {
		return
	}
	w.writing, w.next = true, time.Now().Add(warnEvery)
	w.wg.Go(func() {
		w.log.Warn(msg, args...)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.writing = false
	})
}

// close waits for the last warning.
func (w *warnings) close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.wg.Wait()
}
