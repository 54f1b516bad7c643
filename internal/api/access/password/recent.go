package password

import (
	"sync"
	"time"
)

// recent has the marks that were verified recently, in two generations. When the young generation
// is full, it replaces the old one, whose marks are forgotten.
type recent struct {
	mu    sync.Mutex
	most  int
	young map[[32]byte]time.Time // time until which each mark is valid
	old   map[[32]byte]time.Time // the same for older marks
}

func newRecent(most int) *recent {
	return &recent{most: most, young: map[[32]byte]time.Time{}}
}

func (r *recent) has(mark [32]byte, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	end, ok := r.young[mark]
	if !ok {
		if end, ok = r.old[mark]; ok {
			r.put(mark, end)
		}
	}
	return ok && now.Before(end)
}

func (r *recent) add(mark [32]byte, end time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.put(mark, end)
}

func (r *recent) put(mark [32]byte, end time.Time) {
	if len(r.young) >= r.most {
		r.old, r.young = r.young, make(map[[32]byte]time.Time, r.most)
	}
	r.young[mark] = end
}

const (
	// freeFailures is the number of wrong passwords for one user without a penalty, because
	// people mistype. freeForClient is the same for all users of a client, because many people
	// may share an address.
	freeFailures  = 5
	freeForClient = 100
	firstPenalty  = 100 * time.Millisecond
	mostPenalty   = 5 * time.Second
	// mostForClient is the longest penalty for a client as a whole. Many users may share an
	// address behind a proxy, so users with the right password must still get in.
	mostForClient = 200 * time.Millisecond
	// After forgiven without a wrong password, all earlier ones are forgotten.
	forgiven     = 10 * time.Minute
	mostPunished = 16384
)

// mistakes identifies the wrong passwords of one client for one user. The name of a user who does
// not exist may be long, so only its hash is kept. The zero hash stands for all users.
type mistakes struct {
	client string
	user   [32]byte
}

// penalties has the clients that are rejected for a while after wrong passwords.
type penalties struct {
	mu    sync.Mutex
	young map[mistakes]failures
	old   map[mistakes]failures
}

type failures struct {
	n    int
	last time.Time
}

func newPenalties() *penalties { return &penalties{young: map[mistakes]failures{}} }

// punished reports whether the last wrong password was too recent. The first free ones have no
// penalty.
func (p *penalties) punished(now time.Time, who mistakes, free int, most time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.get(now, who)
	return f.n >= free && now.Sub(f.last) < min(most, firstPenalty<<min(f.n-free, 10))
}

func (p *penalties) add(now time.Time, who mistakes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.young) >= mostPunished {
		p.old, p.young = p.young, map[mistakes]failures{}
	}
	p.young[who] = failures{p.get(now, who).n + 1, now}
}

func (p *penalties) forget(who mistakes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.young, who)
	delete(p.old, who)
}

func (p *penalties) get(now time.Time, who mistakes) failures {
	f, ok := p.young[who]
	if !ok {
		f = p.old[who]
	}
	if now.Sub(f.last) > forgiven {
		return failures{}
	}
	return f
}
