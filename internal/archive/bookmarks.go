package archive

import (
	"maps"
	"slices"
	"sync"
)

// bookmarks remembers where earlier listings have ended, so that the next ones can begin there. In
// a bucket with versions, a listing from the first name has to pass a delete marker for each object
// that retention has ever deleted (docs/decisions/archive.md#the-archive-is-the-raft-log). A nil
// *bookmarks remembers nothing.
type bookmarks struct {
	mu        sync.Mutex
	timelines []string            // all that the store had at the last listing
	marks     map[string]bookmark // of those timelines
}

// bookmark says where the objects of a timeline were. Its zero value means "at the beginning".
type bookmark struct {
	beforeBases string // the time in the name of the oldest base
	last        uint64
}

// recentStamp sorts before each timeline or base that appears in a bucket from now on. S3 refuses
// the requests of a machine whose clock is wrong by a day, and a directory always lists all names.
func recentStamp() string { return stamp(now().Add(-day)) }

// skipAtTop returns the name after which new timelines appear, and the known ones before it.
func (b *bookmarks) skipAtTop() (after string, skipped []string) {
	if b == nil {
		return "", nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.timelines) == 0 {
		return "", nil
	}
	after = min(recentStamp(), pastFolder(b.timelines[len(b.timelines)-1]))
	n, _ := slices.BinarySearch(b.timelines, after)
	return after, slices.Clone(b.timelines[:n])
}

func (b *bookmarks) setTimelines(names []string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.timelines = slices.Clone(names)
	maps.DeleteFunc(b.marks, func(name string, _ bookmark) bool {
		return !slices.Contains(names, name)
	})
}

func (b *bookmarks) of(timeline string) bookmark {
	if b == nil {
		return bookmark{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.marks[timeline]
}

func (b *bookmarks) move(timeline string, change func(*bookmark)) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	mark := b.marks[timeline]
	change(&mark)
	b.marks[timeline] = mark
}
