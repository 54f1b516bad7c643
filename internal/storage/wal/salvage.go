package wal

import (
	"cmp"
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Salvaged is what a damaged log can still add to a database.
type Salvaged struct {
	// Entries continue the database without a gap.
	Entries []*raftpb.Entry
	// Commit is the highest commit index that can be read.
	Commit uint64
	// Last is the index up to which the log has reached, as far as it can be read.
	Last uint64

	applied uint64
	term    uint64
	mark    Mark // the last one that was read
	blind   bool // since the last of Entries, records were passed over
}

// Salvage reads the entries that follow the one with this index and term. It passes over what it
// cannot read in two tries. It takes no lock and changes nothing.
func Salvage(fs vfs.FS, dir string, index, term uint64) *Salvaged {
	s := &Salvaged{applied: index, term: term}
	segs, err := listFiles(fs, dir, "")
	if err != nil {
		segs, _ = listFiles(fs, dir, "") // a directory that cannot be read adds nothing
	}
	s.read(fs, dir, segs)
	return s
}

// Complete returns all entries from the first one up to last, also from the old segments. It
// returns nil if one of them is missing.
func Complete(fs vfs.FS, dir string, last uint64) (*Salvaged, error) {
	old, oldErr := listFiles(fs, dir, oldSuffix)
	segs, err := listFiles(fs, dir, "")
	segs = append(old, segs...)
	if err := cmp.Or(oldErr, err); err != nil || len(segs) == 0 || segs[0].seq > 0 {
		return nil, err
	}
	s := &Salvaged{}
	s.read(fs, dir, segs)
	if last == 0 || uint64(len(s.Entries)) != last {
		return nil, nil
	}
	return s, nil
}

func (s *Salvaged) read(fs vfs.FS, dir string, segs []segment) {
	var crc uint32
	for _, seg := range segs {
		path := fs.PathJoin(dir, seg.name)
		data, err := vfs.ReadFile(fs, path, seg.size)
		if err != nil {
			data, err = vfs.ReadFile(fs, path, seg.size)
		}
		if err == nil { // otherwise the checksum of the next segment shows the gap
			crc = s.segment(data, crc)
		}
	}
}

// segment goes from one length field to the next. It does not search for records behind a damaged
// length field: a value of a client can look like one.
func (s *Salvaged) segment(data []byte, crc uint32) uint32 {
	for len(data) >= lengthSize {
		size, pad, err := parseLength(binary.LittleEndian.Uint64(data))
		data = data[lengthSize:]
		if err != nil || size == 0 || size+pad > int64(len(data)) {
			break
		}
		var r Record
		if _, err := r.check(data[:size], crc); err != nil || s.add(&r) != nil {
			s.blind = true
		}
		crc, data = r.CRC, data[size+pad:]
	}
	return crc
}

// add decodes records of each type. The checksum does not cover the type, so only the fields show
// that a record which claims another type was an entry.
func (s *Salvaged) add(r *Record) error {
	switch r.Type {
	case TypeMetadata:
		_, err := r.Metadata()
		return err
	case TypeMark:
		mark, err := r.Mark()
		if err != nil {
			return err
		}
		s.mark = mark
	case TypeState:
		state, err := r.State()
		if err != nil {
			return err
		}
		if s.Commit < s.mark.Index && s.mark.Index <= state.GetCommit() {
			s.installMark()
		}
		s.Commit = max(s.Commit, state.GetCommit())
		s.Last = max(s.Last, s.Commit)
	case TypeEntry:
		if _, _, err := r.entryIndex(); err != nil {
			return err
		}
		e, err := r.Entry()
		if err != nil {
			return err
		}
		s.entry(e)
	}
	return nil
}

// installMark drops the uncommitted entries, unless they lead to the mark. The mark belongs to a
// snapshot from the leader then, and its commit index says nothing about them.
func (s *Salvaged) installMark() {
	isMarked := func(e *raftpb.Entry) bool {
		return e.GetIndex() == s.mark.Index && e.GetTerm() == s.mark.Term
	}
	if s.mark.Index > s.applied && !slices.ContainsFunc(s.Entries, isMarked) {
		s.Entries = slices.DeleteFunc(s.Entries, func(e *raftpb.Entry) bool {
			return e.GetIndex() > s.Commit
		})
	}
}

func (s *Salvaged) entry(e *raftpb.Entry) {
	s.Last = max(s.Commit, e.GetIndex())
	if e.GetIndex() <= s.applied || e.GetTerm() < s.term {
		s.Entries = nil
		return
	}
	at := e.GetIndex() - s.applied - 1
	if at > uint64(len(s.Entries)) {
		return
	}
	s.Entries = s.Entries[:at]
	// In the records that were passed over, a new leader may have replaced the entries before.
	if s.blind && at > 0 && s.Entries[at-1].GetTerm() != e.GetTerm() {
		return
	}
	// A snapshot from the leader has replaced the entries before.
	if at > 0 && e.GetIndex() == s.mark.Index+1 && s.Entries[at-1].GetTerm() != s.mark.Term {
		return
	}
	s.Entries, s.blind = append(s.Entries, e), false
}
