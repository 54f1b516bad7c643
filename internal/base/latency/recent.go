package latency

import (
	"sync"
	"time"
)

const (
	recentSlots = 6
	recentSlot  = 10 * time.Second
)

// Recent counts how long something has taken in the last minute. Any goroutine may use it.
type Recent struct {
	mu    sync.Mutex
	slots [recentSlots]recentSlotCounts
}

type recentSlotCounts struct {
	at      int64 // which ten seconds
	counts  [buckets]uint32
	longest time.Duration
}

// Add counts one.
func (r *Recent) Add(took time.Duration) {
	at := time.Now().UnixNano() / int64(recentSlot)
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.slots[at%recentSlots]
	if s.at != at {
		*s = recentSlotCounts{at: at}
	}
	s.counts[bucketOf(took)]++
	s.longest = max(s.longest, took)
}

// Last tells how many there were in the last minute, an upper bound of what 99 of 100 took, and the
// longest.
func (r *Recent) Last() (n int, p99, longest time.Duration) {
	since := time.Now().UnixNano()/int64(recentSlot) - recentSlots
	r.mu.Lock()
	defer r.mu.Unlock()
	var counts [buckets]uint32
	for i := range r.slots {
		s := &r.slots[i]
		if s.at <= since {
			continue
		}
		for k, c := range s.counts {
			counts[k] += c
		}
		longest = max(longest, s.longest)
	}
	all, p99 := percentile99(&counts)
	return int(all), min(p99, longest), longest
}
