package roster

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Entry is an instance with its record.
type Entry struct {
	Address string
	Record
	Alive      bool  // its process renews its lease
	Unreadable error // why Record is empty
	Created    int64 // the revisions of the record's key
	Modified   int64
}

// Live reports whether the instance runs.
func (e *Entry) Live() bool { return e.Alive && e.Phase != Ended }

// Vanished reports whether the instance is gone without a word: it was killed, its machine has
// failed, or it is cut off.
func (e *Entry) Vanished() bool { return !e.Alive && e.Phase != Ended }

// Follows reports whether the instance takes part in the rollout.
func (e *Entry) Follows() bool { return e.Live() && e.Wants != nil && e.Phase != Terminating }

// Serves reports whether the instance takes part in the rollout, and passes its checks.
func (e *Entry) Serves() bool { return e.Follows() && e.Phase == Serving && e.Runs != nil }

// Stored is the key of a State.
type Stored struct {
	State
	Unreadable error // why State is empty
	Modified   int64 // 0 if there is no key
	Lease      int64
}

// Roster has the state and all instances of a service at one revision. Nobody changes it.
type Roster struct {
	At      follow.Position
	Stored  Stored
	Entries []*Entry // in the order of their addresses
	// Leader changes the state for all, or is nil. A program that crashes again and again must not
	// lead, so it is the instance that has served longest. All read the same times.
	Leader *Entry
}

func newRoster(at follow.Position, stored Stored, entries []*Entry) *Roster {
	r := &Roster{At: at, Stored: stored, Entries: entries}
	for _, e := range entries {
		if e.Follows() && e.Rollout == stored.ID && (r.Leader == nil || isSteadier(e, r.Leader)) {
			r.Leader = e
		}
	}
	return r
}

func isSteadier(a, b *Entry) bool {
	if a.Serves() != b.Serves() {
		return a.Serves()
	}
	return a.Since.Before(b.Since)
}

// Find returns the instance with an address, or nil.
func (r *Roster) Find(address string) *Entry {
	i, found := search(r.Entries, address)
	if !found {
		return nil
	}
	return r.Entries[i]
}

// First returns the first instance that passes a test, or nil.
func (r *Roster) First(test func(*Entry) bool) *Entry {
	if i := slices.IndexFunc(r.Entries, test); i >= 0 {
		return r.Entries[i]
	}
	return nil
}

// WithoutProcessAt is for a process that takes over an address. The lease of the last one may have
// time left.
func (r *Roster) WithoutProcessAt(address string) *Roster {
	i, found := search(r.Entries, address)
	if !found || !r.Entries[i].Alive {
		return r
	}
	last, entries := *r.Entries[i], slices.Clone(r.Entries)
	last.Alive, entries[i] = false, &last
	return newRoster(r.At, r.Stored, entries)
}
