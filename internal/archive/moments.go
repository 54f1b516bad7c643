package archive

import (
	"slices"
	"sort"
	"sync"
)

// maxMoments is a day, if each second has an entry. Older entries count for the oldest moment.
const maxMoments = 86_400

// moments remembers when this member had which state. Followers need that, too: each may have to
// ship what a leader has left.
type moments struct {
	mu   sync.Mutex
	list []Moment // with ascending indexes
}

// note returns the present moment of a member, and keeps it if the state is new.
func (ms *moments) note(member Member) Moment {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m := momentOf(member.View(), now())
	if len(ms.list) == maxMoments {
		ms.list = slices.Delete(ms.list, 0, maxMoments/24)
	}
	if n := len(ms.list); n == 0 || ms.list[n-1].Index < m.Index {
		ms.list = append(ms.list, m)
	}
	return m
}

// of returns the moments of the entries from first to last. note must have seen the last one.
func (ms *moments) of(first, last uint64) []Moment {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	find := func(index uint64) int {
		return sort.Search(len(ms.list), func(i int) bool { return ms.list[i].Index >= index })
	}
	return slices.Clone(ms.list[find(first) : find(last)+1])
}
