package host

import "time"

const (
	// Timers are not exact enough for a pause below minPause.
	minPause = time.Millisecond
	maxPause = 5 * time.Millisecond
	// Clients count as active for so long after a request.
	activeFor = 20 * time.Millisecond
)

// pacer lets long work pause for as long as it has run, while clients are active. Their requests
// then find a free processor.
type pacer struct {
	requests    func() uint64 // changes with each write, and each read that needs a read index
	seen        uint64        // its last result
	activeUntil time.Time
	worked      time.Duration // since the last pause
}

func (h *Host) requests() uint64 { return h.View().Applied + h.reads.Load() }

func newPacer(requests func() uint64) pacer { return pacer{requests: requests, seen: requests()} }

// pause is called after each step of the work. It returns how long to wait before the next one.
func (p *pacer) pause(began time.Time) time.Duration {
	now := time.Now()
	if p.worked += now.Sub(began); p.worked < minPause {
		return 0
	}
	pause := min(p.worked, maxPause)
	p.worked = 0
	if n := p.requests(); n != p.seen {
		p.seen, p.activeUntil = n, now.Add(activeFor)
	}
	if now.Before(p.activeUntil) {
		return pause
	}
	return 0
}
