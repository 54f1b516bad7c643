package archive

import (
	"slices"
	"sort"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

const (
	// maxMoments is a day, if each second has an entry. Older entries count for the oldest moment.
	maxMoments = 86_400
	noteEvery  = time.Second
	// lateAfter is the time without a note after which the next moment is Late.
	lateAfter = 3 * noteEvery
)

// noted is a moment of this member. The term shows whether the log still has its entry.
type noted struct {
	Moment
	Term uint64 `json:"term"`
}

// moments remembers when this member had which state. Followers need that, too: each may have to
// ship what a leader has left.
type moments struct {
	clock  WallClock
	mu     sync.Mutex
	list   []noted   // with ascending indexes
	looked time.Time // zero before the first note of this run
}

// note returns the present moment of a member, and keeps it if the state is new.
func (ms *moments) note(member Member) Moment {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	v := member.View()
	m := momentOf(v, ms.clock.now())
	n := noted{m, v.Term}
	n.Late = m.Time.Sub(ms.looked) > lateAfter
	ms.looked = m.Time
	ms.add(n)
	return m
}

// add makes a moment the last one. Those with higher indexes are from a log that was cut since.
func (ms *moments) add(n noted) {
	i := ms.find(n.Index)
	if i < len(ms.list) && ms.list[i].Index == n.Index && ms.list[i].Term == n.Term {
		n = ms.list[i]
	}
	if ms.list = append(ms.list[:i], n); len(ms.list) > maxMoments {
		ms.list = slices.Delete(ms.list, 0, maxMoments/24)
		ms.list[0].Late = true
	}
}

// forget drops the moments of archived entries that are older than the time to keep. The last of
// them stands for all earlier entries, as in needed.
func (ms *moments) forget(archived uint64, keep time.Duration) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	oldest := ms.clock.now().Add(-keep)
	for len(ms.list) > 1 && ms.list[1].Index <= archived && ms.list[1].Time.Before(oldest) {
		ms.list = ms.list[1:]
		ms.list[0].Late = true
	}
}

func (ms *moments) find(index uint64) int {
	return sort.Search(len(ms.list), func(i int) bool { return ms.list[i].Index >= index })
}

// countAfter returns the number of the moments behind an entry.
func (ms *moments) countAfter(index uint64) int {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return len(ms.list) - ms.find(index+1)
}

// since returns the moments from an index on.
func (ms *moments) since(index uint64) []noted {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return slices.Clone(ms.list[ms.find(index):])
}

// needed returns the moments behind an archived entry. The one before them stands for all earlier
// entries, in case the archive loses them.
func (ms *moments) needed(archived uint64) []noted {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	i := max(ms.find(archived+1)-1, 0)
	list := slices.Clone(ms.list[i:])
	if i > 0 {
		list[0].Late = true
	}
	return list
}

// of returns the moments of some entries. present is a result of note that includes them.
func (ms *moments) of(entries []*raftpb.Entry, present Moment) (all []Moment) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	first, last := entries[0].GetIndex(), entries[len(entries)-1].GetIndex()
	for _, n := range ms.list[ms.find(first):] {
		if n.Index <= last && entries[n.Index-first].GetTerm() != n.Term {
			continue
		}
		if all = append(all, n.Moment); n.Index >= last {
			return all
		}
	}
	return append(all, present)
}
