package password

import (
	"sync"
	"time"
)

// recent has a number for each recent mark, in two generations. The young generation replaces the
// old one when it is full, or when all marks of the old one have expired.
type recent struct {
	mu    sync.Mutex
	most  int
	young map[[32]byte]recentEntry
	old   map[[32]byte]recentEntry

	// The last mark of each generation expires at these times.
	youngEnd time.Time
	oldEnd   time.Time
}

type recentEntry struct {
	value int
	end   time.Time
}

func newRecent(most int) *recent {
	return &recent{most: most, young: map[[32]byte]recentEntry{}}
}

func (r *recent) get(mark [32]byte, now time.Time) (value int, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !now.Before(r.oldEnd) && len(r.young)+len(r.old) > 0 {
		r.rotate()
	}
	e, young := r.young[mark]
	if !young {
		e = r.old[mark]
	}
	if !now.Before(e.end) {
		return 0, false
	}
	if !young {
		r.put(mark, e)
	}
	return e.value, true
}

func (r *recent) add(mark [32]byte, value int, end time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.put(mark, recentEntry{value, end})
}

func (r *recent) put(mark [32]byte, e recentEntry) {
	if len(r.young) >= r.most {
		r.rotate()
	}
	r.young[mark] = e
	if e.end.After(r.youngEnd) {
		r.youngEnd = e.end
	}
}

func (r *recent) rotate() {
	r.old, r.young = r.young, map[[32]byte]recentEntry{}
	r.oldEnd, r.youngEnd = r.youngEnd, time.Time{}
}
