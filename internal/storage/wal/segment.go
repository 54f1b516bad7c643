package wal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// segment is one file of the log.
type segment struct {
	name  string
	seq   uint64 // 0, 1, 2, ...
	index uint64 // of the entry that comes first in it, or would
	size  int64  // in bytes, with what is allocated and not yet written
}

const (
	segmentSuffix = ".wal"
	tempSuffix    = ".tmp"
	oldSuffix     = ".old"
	brokenSuffix  = ".broken"
	lockName      = "LOCK"
)

func segmentName(seq, index uint64) string {
	return fmt.Sprintf("%016x-%016x%s", seq, index, segmentSuffix)
}

// parseSegmentName is the inverse of segmentName.
func parseSegmentName(name string) (seq, index uint64, ok bool) {
	base, found := strings.CutSuffix(name, segmentSuffix)
	if !found || len(base) != 33 || base[16] != '-' {
		return 0, 0, false
	}
	seq, err1 := strconv.ParseUint(base[:16], 16, 64)
	index, err2 := strconv.ParseUint(base[17:], 16, 64)
	if err1 != nil || err2 != nil || segmentName(seq, index) != name {
		return 0, 0, false
	}
	return seq, index, true
}

// IsSegment reports whether a name is that of a segment which a start reads.
func IsSegment(name string) bool {
	_, _, ok := parseSegmentName(name)
	return ok
}

func sizeOf(segs []segment) (bytes int64) {
	for _, s := range segs {
		bytes += s.size
	}
	return bytes
}

// listFiles returns, in order, the files with the name of a segment and a further suffix.
func listFiles(fs vfs.FS, dir, suffix string) ([]segment, error) {
	names, err := fs.List(dir)
	if vfs.IsNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	var segs []segment
	for _, name := range names {
		base, found := strings.CutSuffix(name, suffix)
		seq, index, ok := parseSegmentName(base)
		if !found || !ok {
			continue
		}
		info, err := fs.Stat(fs.PathJoin(dir, name))
		if err != nil {
			return nil, fmt.Errorf("wal: %w", err)
		}
		segs = append(segs, segment{name, seq, index, info.Size()})
	}
	slices.SortFunc(segs, func(a, b segment) int { return strings.Compare(a.name, b.name) })
	return segs, nil
}

// listSegments returns the segments of a directory in order, without those
// before a gap: they are left of a Release that was cut short.
func listSegments(fs vfs.FS, dir string) ([]segment, error) {
	segs, err := listFiles(fs, dir, "")
	if err != nil {
		return nil, err
	}
	for i := len(segs) - 1; i > 0; i-- {
		if segs[i].seq == segs[i-1].seq {
			return nil, &CorruptError{File: fs.PathJoin(dir, segs[i].name),
				Reason: "has the same sequence number as " + segs[i-1].name}
		}
		if segs[i].seq != segs[i-1].seq+1 {
			return segs[i:], nil
		}
	}
	return segs, nil
}

// startSegment is the position of the segment where reading begins for a
// start from index: the last one whose first index is not above it.
func startSegment(segs []segment, index uint64) int {
	at := 0
	for i, s := range segs {
		if s.index <= index {
			at = i
		}
	}
	return at
}

// dropInterrupted removes the marks that an entry shows to be of no use: a crash has interrupted
// the installation of a snapshot behind its mark, and then the log went on with earlier entries.
func dropInterrupted(marks []Mark, entry uint64) []Mark {
	for n := len(marks); n > 1 && marks[n-1].Index >= entry; n-- {
		marks = marks[:n-1]
	}
	return marks
}

// addMark appends a mark. Each mark of a log is at or behind the one before. If the one before is
// further on, a crash has interrupted the installation of its snapshot.
func addMark(marks []Mark, m Mark) []Mark { return append(dropInterrupted(marks, m.Index+1), m) }

// newestMark is the position of the mark that a start uses: the highest one
// that is committed. It is -1 if there is none.
func newestMark(marks []Mark, commit uint64) int {
	at := -1
	for i, m := range marks {
		if m.Index <= commit && (at < 0 || m.Index >= marks[at].Index) {
			at = i
		}
	}
	return at
}

// CorruptError says where a log is damaged in a way that no power loss
// explains.
type CorruptError struct {
	File   string
	Offset int64 // of the record, in bytes from the start of the file
	Reason string
}

// Error implements error.
func (e *CorruptError) Error() string {
	return fmt.Sprintf("wal: %s is corrupt at offset %d: %s", e.File, e.Offset, e.Reason)
}
