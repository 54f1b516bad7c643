package roster

import "cmp"

// Entry is an instance with its record.
type Entry struct {
	Address string
	Record
	Alive      bool  // its process renews its lease
	Unreadable error // why Record is empty
}

// Live reports whether the instance takes part in its service.
func (e *Entry) Live() bool { return e.Alive && e.State != Ended }

// Gone reports whether the instance has vanished without a word: it was killed, its machine has
// failed, or it is cut off.
func (e *Entry) Gone() bool { return !e.Alive && e.State != Ended }

// InTurn reports whether the instance is the one that may be out of service for a change.
func (e *Entry) InTurn() bool {
	restarts := e.Step == Restarting || e.Step == Trying || e.Step == Returning
	return e.Live() && restarts && !e.Excused
}

// Serves reports whether the instance is healthy, and holds no turn.
func (e *Entry) Serves() bool { return e.Live() && e.State == Healthy && !e.InTurn() }

// Death returns the failure of an instance that has vanished with new settings, or nil. They may
// have killed it, as by using all memory.
func (e *Entry) Death() *Failure {
	tried := e.Runs
	if e.Step == Restarting { // it may have died before its next write
		tried = e.Wants
	}
	switch {
	case !e.Gone(), tried == nil, len(tried.Layers) == 0:
		return nil
	case e.Excused, e.State == Drained, e.State == Stopping: // its end was to be expected
		return nil
	case !e.Probation && e.Step != Restarting:
		return nil
	}
	return &Failure{Kind: Gone, Settings: tried, Changed: tried.ChangedSince(e.Good),
		Instance: e.Address, Machine: e.Machine, Cause: "the instance has vanished"}
}

// Roster has all instances of a service at one revision. Nobody changes it.
type Roster struct {
	Revision int64
	Entries  []*Entry // in the order of their addresses

	// InTurn is an instance that holds the turn, and Next the one that may take it afterwards.
	InTurn *Entry
	Next   *Entry
	// Unreadable is a live instance that may be doing anything.
	Unreadable *Entry
	// Healthy counts the instances that serve, and hold no turn.
	Healthy int
	// Held counts the instances that a halt keeps from the newest settings.
	Held int
	// StartSeconds is the longest time that a program has taken to become healthy.
	StartSeconds int

	failures []*Failure
	served   map[Layer]bool
}

// New takes entries in the order of their addresses.
func New(revision int64, entries []*Entry) *Roster {
	r := &Roster{Revision: revision, Entries: entries, served: map[Layer]bool{}}
	for _, e := range entries {
		r.StartSeconds = max(r.StartSeconds, e.StartSeconds)
		r.addFailures(e)
		if e.Live() {
			r.addLive(e)
		}
	}
	return r
}

func (r *Roster) addFailures(e *Entry) {
	switch f := e.Failure; {
	case f == nil || f.Excused:
	case f.Kind == Refused && !e.Live(): // its machine may have been the cause
	default:
		r.failures = append(r.failures, f)
	}
	if death := e.Death(); death != nil {
		r.failures = append(r.failures, death)
	}
	// A copy counts only without its source, which alone knows whether the failure is over.
	if f := e.Halt; f != nil && f.Kind != Refused && r.Find(f.Instance) == nil {
		r.failures = append(r.failures, f)
	}
}

func (r *Roster) addLive(e *Entry) {
	switch {
	case e.Unreadable != nil:
		r.Unreadable = e
	case e.InTurn():
		r.InTurn = e
	case e.Step == Held:
		r.Held++
	case e.Step == Waiting && (r.Next == nil || comesBefore(e, r.Next)):
		r.Next = e
	}
	if e.Serves() && e.Runs != nil {
		r.Healthy++
		for _, l := range e.Runs.Layers {
			r.served[l] = true
		}
	}
}

// comesBefore orders the queue. Settings that may have killed an instance go to that one again. The
// clocks need not agree: all instances read the same times.
func comesBefore(a, b *Entry) bool {
	return cmp.Or(cmp.Compare(b.Deaths, a.Deaths), a.Since.Compare(b.Since)) < 0
}

// Find returns the instance with an address, or nil.
func (r *Roster) Find(address string) *Entry {
	i, found := search(r.Entries, address)
	if !found {
		return nil
	}
	return r.Entries[i]
}

// Halt returns the failure that halts the rollout of some settings, or nil. A known cause comes
// before an instance that has only vanished.
func (r *Roster) Halt(settings *Stamp) (halt *Failure) {
	for _, f := range r.failures {
		switch {
		case !f.Concerns(settings):
		case f.Kind != Gone:
			return f
		case halt == nil:
			halt = f
		}
	}
	return halt
}

// Serves reports whether a healthy instance runs a layer, and has ended its turn.
func (r *Roster) Serves(l Layer) bool { return r.served[l] }
