package wal

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// An old segment is one that no start needs. It stays for members that are behind. Its name has
// oldSuffix, so a start does not read it.

// ErrGone means that the log does not have an entry.
var ErrGone = errors.New("wal: the log does not have this entry")

// pruneAtOnce bounds the files that one call of Prune deletes. Each can take 100 ms.
const pruneAtOnce = 4

// Release makes old segments of those that have only entries below index. It keeps everything that
// a start from the newest mark needs. Prune frees the space.
func (l *Log) Release(index uint64) error {
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	newest := newestMark(l.marks, l.state.GetCommit())
	if newest < 0 {
		return nil
	}
	keep := startSegment(l.segments, min(index, l.marks[newest].Index))
	// Marks before the newest one are no longer needed. The old array may have those of weeks.
	l.marks = slices.Clone(l.marks[newest:])
	for range keep { // in ascending order: if this is cut short, what is left is whole
		if l.segments[0].name == l.pinned {
			break
		}
		if err := l.makeOld(l.segments[0]); err != nil {
			return fmt.Errorf("wal: release: %w", err)
		}
		l.segments = l.segments[1:]
	}
	return nil
}

// makeOld renames a segment. If that fails, perhaps for lack of space, it deletes the segment.
func (l *Log) makeOld(s segment) error {
	if path := l.path(s.name); l.fs.Rename(path, path+oldSuffix) != nil {
		l.placesMu.Lock()
		l.places.forget(s)
		l.placesMu.Unlock()
		return l.remove(s)
	}
	s.name += oldSuffix
	l.old = append(l.old, s)
	return nil
}

func (l *Log) remove(s segment) error {
	if err := l.fs.Remove(l.path(s.name)); !vfs.IsNotExist(err) {
		return err
	}
	return nil
}

// Prune deletes a few old segments, if they have more than keep bytes, or more than half as much as
// the disk has free. Call it regularly. Appends do not wait for it.
func (l *Log) Prune(keep int64) error {
	if keep > 0 {
		if u, err := l.fs.GetDiskUsage(l.dir); err == nil { // not every file system can tell
			keep = min(keep, int64(u.AvailBytes/2))
		}
	}
	var failed error
	for _, s := range l.takeOld(keep) {
		failed = errors.Join(failed, l.remove(s)) // the next Open finds what is left
	}
	return failed
}

// takeOld returns the segments that Prune deletes, and forgets them.
func (l *Log) takeOld(keep int64) (taken []segment) {
	l.files.Lock()
	defer l.files.Unlock()
	l.placesMu.Lock()
	defer l.placesMu.Unlock()
	for size := sizeOf(l.old); len(l.old) > 0 && len(taken) < pruneAtOnce; l.old = l.old[1:] {
		s := l.old[0]
		if size <= keep && (l.places.reaches(s) || s.name < l.unindexed) {
			break
		}
		l.places.forget(s)
		taken, size = append(taken, s), size-s.size
	}
	return taken
}

// Term returns the term of an entry.
func (l *Log) Term(index uint64) (uint64, error) {
	p, _, err := l.locate(index)
	return p.term, err
}

// locate is places.find with the lock.
func (l *Log) locate(index uint64) (p place, last uint64, err error) {
	l.placesMu.Lock()
	defer l.placesMu.Unlock()
	p, last, ok := l.places.find(index)
	if !ok {
		err = ErrGone
	}
	return p, last, err
}

// Entries reads the entries from first to last, which must be written and committed. It stops
// early, soon after they have maxBytes of data. Release may have to wait for one read of a file.
func (l *Log) Entries(first, last uint64, maxBytes int) (all []*raftpb.Entry, _ error) {
	for first <= last && maxBytes > 0 {
		some, err := l.readPlace(first, last)
		if err != nil {
			return nil, err
		}
		for _, e := range some {
			maxBytes -= len(e.Data)
		}
		all, first = append(all, some...), first+uint64(len(some))
	}
	return all, nil
}

// readPlace is Entries for those that have the same place as the first one.
func (l *Log) readPlace(first, last uint64) (entries []*raftpb.Entry, _ error) {
	l.files.RLock()
	defer l.files.RUnlock()
	p, end, err := l.locate(first)
	if err != nil {
		return nil, err
	}
	path := l.path(p.file)
	if old := p.file + oldSuffix; slices.ContainsFunc(l.old, func(s segment) bool {
		return s.name == old
	}) {
		path = l.path(old)
	}
	s, err := openScanner(l.fs, path, p.off, p.crc)
	if err != nil {
		return nil, err
	}
	defer s.close()
	s.queueReads()
	var r Record
	for next := p.index; next <= min(last, end); {
		if err := s.next(&r); err != nil {
			return nil, fmt.Errorf("wal: entry %d in %s: %w", next, path, err)
		}
		if r.Type != TypeEntry {
			continue
		}
		e, err := r.Entry()
		if err != nil || e.GetIndex() != next || e.GetTerm() != p.term {
			return nil, s.corrupt("the record before is not entry %d of term %d", next, p.term)
		}
		if next++; e.GetIndex() >= first {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// queueReads makes a new scanner give way to the log. The reader has to catch up with the log, so
// it needs more of the disk than other bulk work.
func (s *scanner) queueReads() {
	queued := vfs.Scanned(s.file, func() diskqueue.Debt { return diskqueue.Awaited })
	s.in.Reset(io.NewSectionReader(queued, s.off, s.size-s.off))
}
