package pebble

import (
	"log/slog"
	"sync"
	"time"
)

const (
	// Commits that wait for less than longStall are usual under a heavy load.
	longStall = time.Second
	// Pebble repeats failed work at once. The log has one of these errors in each failureEvery.
	failureEvery = 10 * time.Second
)

// warnings tells the operator about trouble in the background, which no caller sees as an error.
type warnings struct {
	log *slog.Logger

	mu          sync.Mutex
	nextFailure time.Time // no failure is logged before it
	stallBegan  time.Time
	stallReason string
}

func (w *warnings) failed(now time.Time, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Before(w.nextFailure) {
		return
	}
	w.nextFailure = now.Add(failureEvery)
	w.log.Warn("failed to write or merge tables of the database; trying again", "error", err.Error())
}

func (w *warnings) stalled(now time.Time, reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stallBegan, w.stallReason = now, reason
}

func (w *warnings) resumed(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if took := now.Sub(w.stallBegan); took >= longStall {
		w.log.Warn("writes have waited for the database", "took", took.String(),
			"reason", w.stallReason)
	}
}
