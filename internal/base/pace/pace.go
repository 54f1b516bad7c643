// Package pace slows long work down while clients are active. It says how long to pause, and must
// not wait itself.
package pace

import "time"

const (
	// Timers are not exact enough for a pause below minPause.
	minPause = time.Millisecond
	// MaxPause is the longest pause.
	MaxPause = 5 * time.Millisecond
	// Clients count as active for so long after a request.
	activeFor = 20 * time.Millisecond
)

// Pacer lets long work pause for as long as it has run, while clients are active. Their requests
// then find a free processor.
type Pacer struct {
	requests    func() uint64
	seen        uint64 // its last result
	activeUntil time.Time
	worked      time.Duration // since the last pause
}

// New returns a pacer. The result of requests changes while clients are active.
func New(requests func() uint64) Pacer { return Pacer{requests: requests, seen: requests()} }

// Pause is called after each step of the work. It returns how long to wait before the next one.
func (p *Pacer) Pause(began time.Time) time.Duration {
	now := time.Now()
	if p.worked += now.Sub(began); p.worked < minPause {
		return 0
	}
	pause := min(p.worked, MaxPause)
	p.worked = 0
	if n := p.requests(); n != p.seen {
		p.seen, p.activeUntil = n, now.Add(activeFor)
	}
	if now.Before(p.activeUntil) {
		return pause
	}
	return 0
}
