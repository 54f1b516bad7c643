package access

import (
	"slices"
	"sync"
	"time"
)

const (
	// maxStreaks bounds the streaks of one kind that a member counts.
	maxStreaks = 256
	// A streak ends after failuresKept without a failure.
	failuresKept = time.Minute
)

// streaks counts failures that follow each other closely.
type streaks struct {
	// spacing is the time within which failures count as one.
	spacing time.Duration

	mu   sync.Mutex
	list []streak // the latest failure is last
}

type streak struct {
	host    string
	subject uint64 // tells the streaks of one host apart
	count   int
	last    time.Time
}

func (s *streaks) add(host string, subject uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := streak{host: host, subject: subject, count: 1, last: time.Now()}
	i := slices.IndexFunc(s.list, func(x streak) bool {
		return x.host == host && x.subject == subject
	})
	if i >= 0 {
		pause := time.Since(s.list[i].last)
		if pause < s.spacing {
			return
		}
		if pause < failuresKept {
			now.count += s.list[i].count
		}
		s.list = slices.Delete(s.list, i, i+1)
	} else if len(s.list) == maxStreaks {
		s.list = slices.Delete(s.list, 0, 1)
	}
	s.list = append(s.list, now)
}

// longest returns the length of the longest streak of each host, among those that have not ended.
func (s *streaks) longest() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := map[string]int{}
	for _, x := range s.list {
		if time.Since(x.last) < failuresKept {
			counts[x.host] = max(counts[x.host], x.count)
		}
	}
	return counts
}
