package diskqueue

import (
	"math"
	"sync"
	"time"
)

// shareMemory is about the time over which the share of the log is averaged.
const shareMemory = patience / 2

// logShare measures the part of the time in which a log waits for its disk. It also grows when
// bulk work delays the syncs.
type logShare struct {
	mu      sync.Mutex
	syncs   int // that are under way; a process can run several members
	average float64
	at      time.Time // of the average
}

// add changes the number of syncs that are under way, and returns the share, from 0 to 1.
func (s *logShare) add(syncs int) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, present := time.Now(), float64(min(s.syncs, 1))
	kept := math.Exp(-float64(now.Sub(s.at)) / float64(shareMemory))
	s.average, s.at = present+(s.average-present)*kept, now
	s.syncs += syncs
	return s.average
}

func (s *logShare) now() float64 { return s.add(0) }
