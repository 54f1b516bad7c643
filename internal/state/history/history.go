// Package history tells which data descend from which. A history is one line of writes. A founding,
// a restore and a forced cluster each begin one: see docs/decisions/integrity.md#histories.
//
// The record of a history is part of the replicated state (docs/format/history.md). A *History
// never changes. It is nil in a cluster whose upgrade is not finished.
package history

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/cairn-kv/cairn/internal/wire"
)

// A record forgets its oldest ancestors and marks beyond these numbers.
const (
	maxAncestors = 32
	maxMarks     = 32
)

// ID is a checksum that names something. Zero means that it is not known.
type ID uint64

// Sum returns the ID of some bytes. It is never zero.
func Sum(b []byte) ID {
	sum := sha256.Sum256(b)
	return max(1, ID(binary.BigEndian.Uint64(sum[:])))
}

func (id ID) String() string { return fmt.Sprintf("%016x", uint64(id)) }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(b []byte) error {
	n, err := strconv.ParseUint(string(b), 16, 64)
	*id = ID(n)
	return err
}

// Kind says how a history began.
type Kind string

// The values of Kind.
const (
	Founded  Kind = "founded"
	Upgraded Kind = "upgraded" // "upgrade finish" has named a cluster that had no record
	Restored Kind = "restored"
	Forced   Kind = "forced"
)

// Point is the state of a history after a log entry.
type Point struct {
	// History is zero for data without a record: those of an etcd, or of a release before 0.4.0.
	History  ID     `json:"history,omitempty"`
	Index    uint64 `json:"index"`
	Revision int64  `json:"revision"`
	// Source is set if the restore knows more, such as the name of a timeline in an archive.
	Source string `json:"source,omitempty"`
}

// History is the record of one history.
type History struct {
	// Level is the protocol level that the cluster uses. It is also the version of the record.
	Level wire.Level `json:"level"`
	// ID is the checksum of the first command, which has the start time of a member in it. So two
	// restores of one backup get different IDs. It is zero until the restored cluster has run.
	ID   ID   `json:"id,omitempty"`
	Kind Kind `json:"kind"`
	// Ancestors has the last point of each earlier history in this one, the parent first.
	Ancestors []Point `json:"ancestors,omitempty"`
	Log       Log     `json:"log"`
}

// Log identifies the raft log of a history. A forced cluster continues the log of its parent.
type Log struct {
	// Root is the ID of the first history in this log.
	Root ID `json:"root,omitempty"`
	// Since is the index from which on each member has a record.
	Since uint64 `json:"since"`
	// Data is the checksum of the restored data with which the log began.
	Data ID `json:"data,omitempty"`
	// Marks are the latest entries at which two copies of the log can have parted, oldest first.
	Marks []Mark `json:"marks,omitempty"`
	// Etcd is set if an etcd has applied entries of this log. It does not keep the record current.
	Etcd bool `json:"etcd,omitempty"`
	// RaiseDue is set from a restore until the first command, which has to raise the revision.
	RaiseDue bool `json:"raiseDue,omitempty"`
}

// Mark is the first entry of a term, the first command of a term, or the first one of a history.
type Mark struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Sum   ID     `json:"sum,omitempty"` // of the command; zero for an empty entry
}

// Parse reads a record. It refuses one of a later release.
func Parse(b []byte) (*History, error) {
	h := &History{}
	if err := json.Unmarshal(b, h); err != nil {
		return nil, fmt.Errorf("history: malformed record: %w", err)
	}
	if h.Level > wire.CurrentLevel {
		return nil, fmt.Errorf("history: the data have protocol level %d, and this cairn knows "+
			"levels up to %d: use the newer cairn", h.Level, wire.CurrentLevel)
	}
	if h.Level < wire.Level3 || len(h.Ancestors) > maxAncestors || len(h.Log.Marks) > maxMarks {
		return nil, fmt.Errorf("history: malformed record: %.100q", b)
	}
	return h, nil
}

// Bytes is the inverse of Parse.
func (h *History) Bytes() []byte {
	b, _ := json.Marshal(h) // it has only numbers and texts
	return b
}

// Name returns the ID. It is zero for a nil history.
func (h *History) Name() ID {
	if h == nil {
		return 0
	}
	return h.ID
}

// RaiseDue returns Log.RaiseDue. It is false for a nil history.
func (h *History) RaiseDue() bool { return h != nil && h.Log.RaiseDue }

// Ancestor returns the last point of an earlier history that this one contains.
func (h *History) Ancestor(id ID) (Point, bool) {
	if h != nil && id != 0 {
		for _, p := range h.Ancestors {
			if p.History == id {
				return p, true
			}
		}
	}
	return Point{}, false
}

// Line returns the ancestors of a child that leaves h at a point. h may be nil.
func (h *History) Line(at Point) []Point {
	switch {
	case h == nil:
		return []Point{at}
	case h.ID == 0:
		return h.Ancestors // nothing has happened since the restore
	}
	at.History = h.ID
	return Prepend(at, h.Ancestors)
}

// Prepend returns a list of ancestors with a new parent.
func Prepend(parent Point, older []Point) []Point {
	return append([]Point{parent}, older[:min(len(older), maxAncestors-1)]...)
}

// Restore returns the history that begins with restored data, at an index of a new log. It has the
// lowest level, so that each release with histories can read it in a backup.
func Restore(ancestors []Point, data ID, index uint64) *History {
	return &History{Level: wire.Level3, Kind: Restored, Ancestors: ancestors,
		Log: Log{Since: index, Data: data}}
}

// Begin returns the history after a command that begins one. Only a forced cluster has a parent:
// the other kinds change nothing if there is a history already.
func (h *History) Begin(kind Kind, at Mark, revision int64) *History {
	next := &History{Level: wire.Level3, ID: at.Sum, Kind: kind}
	switch {
	case h == nil && kind != Forced:
		next.Log = Log{Root: at.Sum, Since: at.Index}
	case h != nil && kind == Forced && h.ID != at.Sum:
		next.Ancestors = h.Line(Point{Index: at.Index - 1, Revision: revision})
		next.Level, next.Log = h.Level, h.Log
	default:
		return h
	}
	next.Log.mark(at)
	return next
}

// WithLevel returns the history of a cluster that uses a protocol level, or a higher one.
func (h *History) WithLevel(level wire.Level) *History {
	next := *h
	next.Level = max(h.Level, level)
	return &next
}

// Follow returns the history after a log entry. For nearly all entries, that is h itself.
func (h *History) Follow(index, term uint64, command []byte) *History {
	if h == nil {
		return nil
	}
	if n := len(h.Log.Marks); n > 0 {
		if last := &h.Log.Marks[n-1]; last.Term == term && (last.Sum != 0 || len(command) == 0) {
			return h
		}
	}
	next, at := *h, Mark{Index: index, Term: term}
	if len(command) > 0 {
		at.Sum, next.Log.RaiseDue = Sum(command), false
	}
	if next.ID == 0 {
		next.ID, next.Log.Root = at.Sum, at.Sum
	}
	next.Log.mark(at)
	return &next
}

func (l *Log) mark(at Mark) {
	if n := len(l.Marks); n == 0 || l.Marks[n-1] != at {
		l.Marks = append(slices.Clone(l.Marks[max(0, n+1-maxMarks):]), at)
	}
}

// WithEtcd returns the history of data that an etcd has had.
func (h *History) WithEtcd() *History {
	if h.Name() == 0 {
		return nil // the etcd may have applied the first command
	}
	next := *h
	next.Log.Etcd = true
	return &next
}

// WithoutEtcd returns the history after the command that all members run cairn again, and have the
// record. The marks begin anew.
func (h *History) WithoutEtcd(at Mark) *History {
	if h == nil {
		return nil
	}
	next := *h
	next.Log.Etcd, next.Log.Since, next.Log.Marks = false, at.Index, []Mark{at}
	return &next
}

// String describes the history for people.
func (h *History) String() string {
	if h == nil {
		return "a history without a name"
	}
	name := "history " + h.ID.String()
	if h.ID == 0 {
		name = "a new history"
	}
	if len(h.Ancestors) == 0 {
		return fmt.Sprintf("%s (%s)", name, h.Kind)
	}
	from := fmt.Sprint("revision ", h.Ancestors[0].Revision)
	if h.Ancestors[0].Revision == 0 {
		from = fmt.Sprint("entry ", h.Ancestors[0].Index)
	}
	if parent := h.Ancestors[0].History; parent != 0 {
		from += " of history " + parent.String()
	}
	return fmt.Sprintf("%s (%s from %s)", name, h.Kind, from)
}
