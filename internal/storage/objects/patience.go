package objects

import (
	"sync"
	"time"
)

const (
	// MaxSilence is the longest time for which Timed waits for a store to begin its response.
	MaxSilence = 16 * callLimit
	// patienceLasts is longer than the pause of each caller before a retry.
	patienceLasts = 10 * time.Minute
)

// callPatience has the limit for one kind of call. A lost request needs a quick retry, and a slow
// store needs time. Only a try with more time can tell them apart.
type callPatience struct {
	mu     sync.Mutex
	raised time.Duration
	until  time.Time
}

func (p *callPatience) limit() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Now().Before(p.until) {
		return p.raised
	}
	return callLimit
}

// noteWait gives the next calls twice the time that a slow one has taken, or has waited in vain.
func (p *callPatience) noteWait(waited time.Duration) {
	if waited < callLimit {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if !now.Before(p.until) {
		p.raised = 0
	}
	p.raised = max(p.raised, min(2*waited.Truncate(time.Second), MaxSilence))
	p.until = now.Add(patienceLasts)
}
