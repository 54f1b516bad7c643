package archive

import (
	"iter"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/marks"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	replayChunk = 16384 // entries; after each chunk, the index copies the nodes that it changes
	tidyStep    = 4096  // keys
)

// Write is an entry of the log that has changed keys.
type Write struct {
	Time     time.Time // up to a second after the write; zero if it is not known
	Revision int64
	User     string        // empty without authentication, and for what a member does by itself
	Cause    endings.Cause // set if it has deleted keys
	Marks    marks.List    // of the state shortly after the write
	// Changes has one change for each key. It is valid only during the call that gets the Write.
	Changes iter.Seq[wire.Change]
}

// Replay applies the entries that follow the state of a machine, and does the work that a member
// does between entries. each may be nil.
func Replay(m *machine.Machine, entries []*raftpb.Entry, at time.Time,
	each func(Write) error) error {
	for len(entries) > 0 { // in parts, because a short entry can write or read many values
		eff := machine.Effects{Postpone: true, Results: make([]machine.Result, 0, len(entries))}
		n, err := m.ApplyPart(entries, &eff)
		if err == nil && each != nil {
			err = tellWrites(entries[:n], &eff, m.View(), at, each)
		}
		if err == nil {
			err = tidy(m)
		}
		if err != nil {
			return err
		}
		entries = entries[n:]
	}
	return nil
}

func tellWrites(
	entries []*raftpb.Entry, eff *machine.Effects, v *machine.View, at time.Time,
	each func(Write) error,
) error {
	results, changes := eff.Results, eff.Changes
	for _, e := range entries {
		if e.GetType() == raftpb.EntryNormal && len(e.Data) == 0 { // has no result
			continue
		}
		result, n := &results[0], 0
		for n < len(changes) && changes[n].Rev.Main <= result.Rev {
			n++
		}
		if n > 0 {
			c, _ := wire.ParseCommand(e.Data) // Apply has parsed it before
			w := Write{Time: at, Revision: result.Rev, User: c.User, Marks: v.Marks,
				Changes: byKey(changes[:n])}
			if result.Ended {
				e := v.Endings.At(result.Rev)
				w.Cause, w.User = e.Cause, e.User
			}
			if err := each(w); err != nil {
				return err
			}
		}
		results, changes = results[1:], changes[n:]
	}
	return nil
}

// byKey spells out large deletions.
func byKey(changes []wire.Change) iter.Seq[wire.Change] {
	return func(yield func(wire.Change) bool) {
		for _, c := range changes {
			if c.Many == nil {
				if !yield(c) {
					return
				}
				continue
			}
			for one := range c.Many.Changes {
				if !yield(one) {
					return
				}
			}
		}
	}
}

// tidy removes compacted records, and keeps the memory within its budget.
func tidy(m *machine.Machine) (err error) {
	for err == nil {
		if m.IndexDue(false) {
			_, err = m.IndexStep(tidyStep, false)
		} else if _, _, pending := m.Compaction(); pending {
			_, _, err = m.CompactStep(tidyStep)
		} else {
			break
		}
	}
	return err
}
