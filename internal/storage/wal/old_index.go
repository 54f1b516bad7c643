package wal

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// IndexOld lets Entries read the old segments that Open has found. It reads all of them, so a start
// should not wait for it. Until it returns, Prune would delete them. It leaves out the entries
// before a damaged or missing segment.
func (l *Log) IndexOld(ctx context.Context) {
	l.files.RLock()
	l.placesMu.Lock()
	known := slices.Clone(l.places.list)
	l.placesMu.Unlock()
	live, err := listSegments(l.fs, l.dir) // l.segments may be locked by a write that needs space
	segs := slices.Concat(l.old, live)
	l.files.RUnlock()
	if err != nil || len(known) == 0 {
		return
	}
	// The scan goes on to the first known entry: a mark on the way may void the entries before it.
	var ps places
	var crc uint32
	for i, seg := range segs {
		if i > 0 && seg.seq != segs[i-1].seq+1 {
			ps, crc = places{}, 0
		}
		arrived, err := l.indexSegment(strings.TrimSuffix(seg.name, oldSuffix), &ps, &crc, known[0])
		switch {
		case arrived:
			l.prepend(ps.list[:len(ps.list)-1], known[0])
			return
		case ctx.Err() != nil:
			return
		case err != nil:
			ps, crc = places{}, 0
		}
	}
}

// indexSegment notes the records of a segment, up to the entry at a place.
func (l *Log) indexSegment(name string, ps *places, crc *uint32, to place) (arrived bool, _ error) {
	l.files.RLock() // Release may rename the file
	s, err := openScanner(l.fs, l.path(name+oldSuffix), 0, *crc)
	if err != nil {
		s, err = openScanner(l.fs, l.path(name), 0, *crc)
	}
	l.files.RUnlock()
	if err != nil {
		return false, err
	}
	defer func() { _ = s.close() }()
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
