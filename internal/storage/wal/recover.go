package wal

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// summary is the result of the first pass over a log. It shows where the entries begin that the
// second pass has to read.
type summary struct {
	meta   Metadata
	state  *raftpb.HardState
	marks  []Mark
	places places
	end    position
	synced syncedEnd
	last   uint64        // index of the last entry or mark
	path   string        // of the last segment
	torn   *CorruptError // a torn write at its end, nil if there is none

	lastMarks int // number of the marks in the last segment
}

func survey(fs vfs.FS, dir string, segs []segment, o Options) (*summary, error) {
	s := &summary{state: new(raftpb.HardState)}
	known := false
	end, tail, err := scanSegments(fs, dir, segs, func(r *Record) error {
		s.synced.note(r)
		switch r.Type {
		case TypeMetadata:
			meta, err := r.Metadata()
			if err != nil {
				return err
			}
			if known && meta != s.meta {
				return fmt.Errorf("the segment is of node %x in cluster %x, the one before of %x in %x", meta.NodeID, meta.ClusterID, s.meta.NodeID,
					s.meta.ClusterID)
			}
			s.meta, known, s.lastMarks = meta, true, 0
		case TypeEntry:
			index, term, err := r.entryIndex()
			s.places.noteEntry(place{index, term, r.segment, r.Offset, r.crcBefore})
			s.last = index
			s.marks = dropInterrupted(s.marks, index)
			return err
		case TypeState:
			state, err := r.State()
			if err != nil {
				return err
			}
			s.state = state
		case TypeMark:
			mark, err := r.Mark()
			if err != nil {
				return err
			}
			s.marks = addMark(s.marks, mark)
			s.lastMarks++
			s.places.noteMark(mark)
			s.last = max(s.last, mark.Index)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.end = end
	if len(segs) > 0 {
		s.path = fs.PathJoin(dir, segs[len(segs)-1].name)
		s.torn, err = judgeTail(fs, s.path, end, s.last, tail, o)
	}
	return s, err
}

// load reads what a start needs of a log that survey has read.
func load(fs vfs.FS, dir string, segs []segment, s *summary) (*Recovered, error) {
	start := newestMark(s.marks, s.state.GetCommit())
	if start < 0 {
		return nil, noMark(fs.PathJoin(dir, segs[0].name), s.state)
	}
	rec := &Recovered{Metadata: s.meta, HardState: s.state, Start: s.marks[start]}
	var err error
	if rec.Entries, err = readEntries(fs, dir, segs, rec.Start); err != nil {
		return nil, err
	}
	return rec, checkCommit(s.path, rec.Start, rec.Entries, s.state)
}

// readEntries reads the entries behind the start. An entry replaces those read
// before from its index on: they were never committed.
func readEntries(fs vfs.FS, dir string, segs []segment, start Mark) ([]*raftpb.Entry, error) {
	var (
		entries []*raftpb.Entry
		atStart uint64 // term of the entry at the start's index, 0 if not seen
		behind  bool   // the segments begin behind the start's index
		first   = true
		marked  bool // the start's mark was read
	)
	_, _, err := scanSegments(fs, dir, segs[startSegment(segs, start.Index):],
		func(r *Record) error {
			switch r.Type {
			case TypeEntry:
				index, term, err := r.entryIndex()
				if err != nil {
					return err
				}
				if first {
					first, behind = false, index > start.Index
				}
				if index == start.Index {
					atStart = term
				}
				if index <= start.Index { // replaces all that follow it, too
					clear(entries)
					entries = entries[:0]
					return nil
				}
				at := index - start.Index - 1
				if at > uint64(len(entries)) {
					return fmt.Errorf("entry %d follows entry %d", index,
						start.Index+uint64(len(entries)))
				}
				e, err := r.Entry()
				if err != nil {
					return err
				}
				clear(entries[at:])
				entries = append(entries[:at], e)
			case TypeMark:
				m, err := r.Mark()
				if err != nil {
					return err
				}
				// A start that came from another member replaced the log: entries
				// that were there before it do not lead on from it. Later marks of
				// the same place are this member's own.
				if m.Index == start.Index && m.Term == start.Term && !marked {
					marked = true
					if !behind && atStart != start.Term {
						clear(entries)
						entries = entries[:0]
					}
				}
			}
			return nil
		})
	return entries, err
}

// checkCommit makes sure that everything committed is there.
func checkCommit(path string, start Mark, entries []*raftpb.Entry, hs *raftpb.HardState) error {
	if last, commit := start.Index+uint64(len(entries)), hs.GetCommit(); last < commit {
		return &CorruptError{File: path,
			Reason: fmt.Sprintf("the last entry is %d, but %d was committed", last, commit)}
	}
	return nil
}

// repair cuts a torn write off the last segment, after making a copy of it.
// The result is durable.
func repair(fs vfs.FS, s *summary) (*Repair, error) {
	fail := func(err error) (*Repair, error) {
		return nil, fmt.Errorf("wal: repair %s: %w", s.path, err)
	}
	copyName := s.path + brokenSuffix
	if err := vfs.Copy(fs, s.path, copyName); err != nil {
		return fail(err)
	}
	// The copy is what shows that the segment may be short: see judgeSize.
	if err := vfs.SyncDir(fs, fs.PathDir(s.path)); err != nil {
		return fail(err)
	}
	if err := vfs.Truncate(fs, s.path, s.end.off); err != nil {
		return fail(err)
	}
	return &Repair{File: s.path, Offset: s.end.off, Copy: copyName, Reason: s.torn.Reason}, nil
}
