package password

import (
	"sync"
	"time"
)

// recent has a number for each recent mark, in two generations. When the young generation is full,
// it replaces the old one, whose marks are forgotten.
type recent struct {
	mu    sync.Mutex
	most  int
	young map[[32]byte]recentEntry
	old   map[[32]byte]recentEntry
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
		r.old, r.young = r.young, make(map[[32]byte]recentEntry, r.most)
	}
	r.young[mark] = e
}
