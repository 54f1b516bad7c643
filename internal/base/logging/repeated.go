package logging

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"time"
)

// Repeated logs at most one warning a second. It is for what others can cause as often as they
// like, such as refused requests: they must not fill the log.
type Repeated struct {
	Log  *slog.Logger
	mu   sync.Mutex
	last time.Time // when the last warning was logged
}

// Warn logs a warning, unless another one was logged in the last second.
func (r *Repeated) Warn(msg string, args ...any) {
	r.mu.Lock()
	log := time.Since(r.last) >= time.Second
	if log {
		r.last = time.Now()
	}
	r.mu.Unlock()
	if ctx := context.Background(); log && r.Log.Enabled(ctx, slog.LevelWarn) {
		var caller [1]uintptr
		runtime.Callers(2, caller[:])
		line := slog.NewRecord(time.Now(), slog.LevelWarn, msg, caller[0])
		line.Add(args...)
		_ = r.Log.Handler().Handle(ctx, line)
	}
}

// maxShown is how many bytes of a text from outside are logged.
const maxShown = 256

// Shown returns the beginning of a text from outside, short enough for the log.
func Shown(text string) string { return text[:min(len(text), maxShown)] }
