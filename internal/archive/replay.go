package archive

import (
	"iter"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	replayChunk = 4096 // entries
	tidyStep    = 4096 // keys
)

// Write is an entry of the log that has changed keys.
type Write struct {
	Time     time.Time // up to a second after the write
	Index    uint64
	Revision int64
	User     string    // empty without authentication
	Kind     wire.Kind // such as wire.KindLeaseRevoke
	// Changes has one change for each key. It is valid only during the call that gets the Write.
	Changes iter.Seq[wire.Change]
}

// Replay applies the entries that follow the state of a machine, and does the work that a member
// does between entries. each may be nil.
func Replay(m *machine.Machine, entries []*raftpb.Entry, at time.Time,
	each func(Write) error) error {
	eff := machine.Effects{Postpone: true, Results: make([]machine.Result, 0, len(entries))}
	if err := m.Apply(entries, &eff); err != nil {
		return err
	}
	results, changes := eff.Results, eff.Changes
	for _, e := range entries {
		if each == nil || e.GetType() == raftpb.EntryNormal && len(e.Data) == 0 { // has no result
			continue
		}
		result, n := &results[0], 0
		for n < len(changes) && changes[n].Rev.Main <= result.Rev {
			n++
		}
		if n > 0 {
			c, _ := wire.ParseCommand(e.Data) // Apply has parsed it before
			err := each(Write{at, e.GetIndex(), result.Rev, c.User, result.Kind,
				byKey(changes[:n])})
			if err != nil {
				return err
			}
		}
		results, changes = results[1:], changes[n:]
	}
	return tidy(m)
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
