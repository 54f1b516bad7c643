package wal

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// KeepOld keeps the old segments that Open has found, for IndexOld. Without it, Prune deletes them.
// It must be called before the first Release.
func (l *Log) KeepOld() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.placesMu.Lock()
	defer l.placesMu.Unlock()
	l.unindexed = l.segments[0].name
}

// IndexOld lets Entries and Term read the kept segments, from an entry on. It reads only the
// segments from that of the entry up to those that it knows. It leaves out the entries before a
// damaged or missing segment. After an error, nobody knows yet whether the log has the entry.
func (l *Log) IndexOld(ctx context.Context, from uint64) error {
	if _, _, err := l.locate(from); err == nil {
		return nil
	}
	select {
	case l.indexing <- struct{}{}:
		defer func() { <-l.indexing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	segs, known, err := l.segmentsToIndex(from)
	if err != nil || len(segs) == 0 {
		return err
	}
	if err := l.indexUpTo(ctx, segs, known); err != nil {
		return err
	}
	l.placesMu.Lock()
	defer l.placesMu.Unlock()
	l.unindexed = ""
	if _, _, found := l.places.find(from); found { // or no earlier entry leads to the log either
		l.unindexed = strings.TrimSuffix(segs[0].name, oldSuffix)
	}
	return nil
}

// segmentsToIndex returns the segments from that of an entry on, and the first known place. It
// returns none unless that segment is kept and unindexed.
func (l *Log) segmentsToIndex(from uint64) (segs []segment, known place, _ error) {
	l.files.RLock()
	defer l.files.RUnlock()
	l.placesMu.Lock()
	unindexed := l.unindexed
	if len(l.places.list) > 0 {
		known = l.places.list[0]
	}
	l.placesMu.Unlock()
	if unindexed == "" || len(l.old) == 0 || from == 0 || from >= known.index {
		return nil, known, nil
	}
	live, err := listSegments(l.fs, l.dir) // l.segments may be locked by a write that needs space
	segs = slices.Concat(l.old, live)
	segs = segs[startSegment(segs, from):]
	if err != nil || segs[0].index > from || segs[0].name >= unindexed {
		return nil, known, err
	}
	return segs, known, nil
}

// indexUpTo adds the places in some segments that lead to the first known one.
func (l *Log) indexUpTo(ctx context.Context, segs []segment, known place) error {
	// The scan goes on to the first known entry: a mark on the way may void the entries before it.
	var ps places
	var crc uint32
	for i, seg := range segs {
		if i > 0 && seg.seq != segs[i-1].seq+1 {
			ps, crc = places{}, 0
		}
		arrived, err := l.indexSegment(strings.TrimSuffix(seg.name, oldSuffix), &ps, &crc, known)
		switch {
		case arrived:
			l.prepend(ps.list[:len(ps.list)-1], known)
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case vfs.IsExhausted(err): // the segment may be sound
			return err
		case err != nil:
			ps, crc = places{}, 0
		}
	}
	return nil
}

// indexSegment notes the records of a segment, up to the entry at a place.
func (l *Log) indexSegment(name string, ps *places, crc *uint32, to place) (arrived bool, _ error) {
	l.files.RLock() // Release may rename the file
	s, err := openScanner(l.fs, l.path(name+oldSuffix), 0, *crc)
	if vfs.IsNotExist(err) {
		s, err = openScanner(l.fs, l.path(name), 0, *crc)
	}
	l.files.RUnlock()
	if err != nil {
		return false, err
	}
	defer func() { _ = s.close() }()
	s.queueReads()
	tail, err := s.all(func(r *Record) error {
		switch r.Type {
		case TypeEntry:
			index, term, err := r.entryIndex()
			p := place{index, term, name, r.Offset, r.crcBefore}
			if ps.noteEntry(p); p == to {
				arrived = ps.list[len(ps.list)-1] == to
				return errors.New("the rest is known")
			}
			return err
		case TypeMark:
			mark, err := r.Mark()
			ps.noteMark(mark)
			return err
		}
		return nil
	})
	if *crc = s.crc; tail != nil {
		return false, tail
	}
	return arrived, err
}

// prepend adds places before the first one, unless the log has left them behind meanwhile.
func (l *Log) prepend(older []place, first place) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.placesMu.Lock()
	defer l.placesMu.Unlock()
	if len(l.places.list) == 0 || l.places.list[0] != first {
		return
	}
	all := places{append(older, l.places.list...), l.places.last}
	for _, m := range l.marks {
		all.noteMark(m)
	}
	if all.list != nil {
		l.places = all
	}
}
