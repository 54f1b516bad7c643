package history

import (
	"fmt"
	"slices"
)

// Position is what a member holds: a history up to an applied entry.
type Position struct {
	History  *History `json:"history,omitempty"`
	Index    uint64   `json:"index"`
	Revision int64    `json:"revision,omitempty"` // 0 if it is not known
}

// Conflicts reports whether it is certain that neither log is the beginning of the other. Such
// members must not exchange entries or databases. It is symmetric.
func (p Position) Conflicts(o Position) bool {
	if p.History == nil {
		p, o = o, p
	}
	if p.History == nil {
		return false
	}
	a := &p.History.Log
	if o.History == nil {
		return o.Index >= a.Since && !a.Etcd
	}
	b := &o.History.Log
	if a.Data != b.Data || a.Root != b.Root && a.Root != 0 && b.Root != 0 {
		return true
	}
	x, y, known := p.marks(o)
	return known && x != y
}

// Agrees reports whether it is certain that one log is the beginning of the other.
func (p Position) Agrees(o Position) bool {
	_, _, known := p.marks(o)
	return known && !p.Conflicts(o)
}

// marks returns the last mark of each log among the entries that both members have applied.
func (p Position) marks(o Position) (x, y Mark, known bool) {
	index := min(p.Index, o.Index)
	x, y = p.History.markAt(index), o.History.markAt(index)
	return x, y, x.Index != 0 && y.Index != 0
}

func (h *History) markAt(index uint64) Mark {
	if h != nil && !h.Log.Etcd {
		for _, m := range slices.Backward(h.Log.Marks) {
			if m.Index <= index {
				return m
			}
		}
	}
	return Mark{}
}

// Replaces reports whether p is a cluster that was forced out of the log of o. Its list of removed
// members holds for o, although their logs have parted.
func (p Position) Replaces(o Position) bool {
	_, descends := p.History.Ancestor(o.History.Name())
	return descends && p.History.Log.Root == o.History.Log.Root
}

// WithoutMarks returns the position for clients. A mark has the checksum of a command that they may
// not be allowed to read.
func (p Position) WithoutMarks() Position {
	if p.History != nil {
		p.History = new(*p.History)
		p.History.Log.Marks = nil
	}
	return p
}

// String describes the position for people.
func (p Position) String() string {
	if p.Revision == 0 {
		return fmt.Sprintf("entry %d of %v", p.Index, p.History)
	}
	return fmt.Sprintf("revision %d (entry %d) of %v", p.Revision, p.Index, p.History)
}
