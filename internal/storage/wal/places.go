package wal

import "sort"

// placeEvery is the distance between two places in a segment, in bytes.
const placeEvery = 256 << 10

// place is where the record of an entry begins. The entries up to that of the next place follow it
// in the same segment, and have the same term. Entries behind these were replaced.
type place struct {
	index uint64
	term  uint64
	file  string // name of the segment; names have the order of the log
	off   int64
	crc   uint32 // running, before the record
}

// places finds the entries of a log in its files.
type places struct {
	list []place // without a gap, in ascending order
	last uint64  // index of the last entry
}

// noteEntry is told of each entry in the order of the files.
func (ps *places) noteEntry(p place) {
	before := ps.last
	ps.last = p.index
	switch {
	case p.index > before+1:
		ps.list = nil
	case p.index <= before:
		ps.list = ps.list[:ps.upTo(p.index-1)]
	case len(ps.list) > 0:
		q := &ps.list[len(ps.list)-1]
		if p.term == q.term && p.file == q.file && p.off < q.off+placeEvery {
			return
		}
	}
	ps.list = append(ps.list, p)
}

// noteMark forgets all entries if they do not lead to the mark. It belongs to the snapshot of
// another member then, and the entries may never have been committed.
func (ps *places) noteMark(m Mark) {
	if p, _, ok := ps.find(m.Index); m.Index > ps.last || ok && p.term != m.Term {
		ps.list = nil
	}
}

// upTo counts the places at or below an index.
func (ps *places) upTo(index uint64) int {
	return sort.Search(len(ps.list), func(i int) bool { return ps.list[i].index > index })
}

// find returns the place from which to read an entry, and the last entry of that place.
func (ps *places) find(index uint64) (p place, last uint64, ok bool) {
	n := ps.upTo(index)
	if n == 0 || index > ps.last {
		return p, 0, false
	}
	if n < len(ps.list) {
		return ps.list[n-1], ps.list[n].index - 1, true
	}
	return ps.list[n-1], ps.last, true
}

// reaches reports whether there is a place in a segment, or in an earlier one.
func (ps *places) reaches(s segment) bool { return len(ps.list) > 0 && ps.list[0].file <= s.name }

// forget removes the places in a segment and in all earlier ones.
func (ps *places) forget(s segment) {
	for ps.reaches(s) {
		ps.list = ps.list[1:]
	}
}
