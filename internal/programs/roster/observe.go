package roster

// Observe returns the stored state after all that the records say: a newer change raises the
// target, a failure halts, and a turn ends with its last holder. The instances store the result,
// and the report shows it, also while no instance is left to store it.
func (r *Roster) Observe() State {
	s := r.Stored.State
	if err := r.Stored.Unreadable; err != nil {
		return State{Halt: &Halt{Reason: Unreadable, NoTries: true,
			Cause: "its state cannot be read, because " + err.Error()}}
	}
	if s.ID == "" {
		return s
	}

	for _, e := range r.Entries {
		// A revision beyond the record's own write comes from before a restore.
		if e.Follows() && e.Rollout == s.ID && e.Wants.IsAfter(s.Target) &&
			e.Wants.Revision <= e.Modified {
			s = s.Raised(e.Wants.Revision)
		}
	}
	held := false
	for _, e := range r.Entries {
		if e.Rollout == s.ID {
			s.Halt = graver(s.Halt, s.haltBy(e))
			held = held || (e.Live() && s.Turn.IsHeldBy(e.Process, e.Turn))
		}
	}
	if !held {
		s.Turn = nil
	}
	return s
}

// haltBy returns the halt that an instance causes, or nil.
func (s State) haltBy(e *Entry) *Halt {
	f, final := e.Failure, s.Target == s.Stable
	failed := f != nil && f.Settings.Revision >= s.Target
	died := e.Vanished() && e.Phase != Terminating && e.Runs != nil && e.Runs.Revision >= s.Target
	halt := func(f *Failure, noTries bool) *Halt {
		return &Halt{Reason: f.Reason, Cause: f.Cause, Revision: f.Settings.Change,
			Prefixes: f.Settings.Prefixes(), Instance: e.Address, Machine: e.Machine,
			NoTries: noTries}
	}
	death := Failure{Settings: e.Runs, Reason: Vanished, Cause: "the instance has vanished"}

	switch {
	case died && s.Turn.IsHeldBy(e.Process, e.Turn): // the settings may kill machines
		return halt(&death, true)
	case failed && (f.Reason == Refused || f.Reason == KeysLost):
		if !e.Live() { // its machine may have been the cause
			return nil
		}
		return halt(f, f.Reason == KeysLost)
	case failed && (!final || s.Turn.IsHeldBy(e.Process, 0)):
		return halt(f, false)
	case died && e.Ahead && !final:
		return halt(&death, false)
	}
	return nil
}

// graver keeps the first halt, unless the next one forbids tries, or names the lost keys.
func graver(first, next *Halt) *Halt {
	switch {
	case first == nil:
		return next
	case next == nil:
		return first
	case first.Reason == Restored && next.Reason == KeysLost:
		return next
	case next.NoTries && !first.NoTries:
		both := *first
		both.NoTries = true
		return &both
	}
	return first
}

// AfterRetry returns the state with which a person ends the halt, and that halt. It is nil if there
// is none. The roster must be of the present revision.
func (r *Roster) AfterRetry(author string) (State, *Halt) {
	s := r.Observe()
	if s.ID != "" && s.IsFromBackup(r.At) { // no instance has noticed that yet
		s = AfterRestore(author, r.At)
	}
	halt := s.Halt
	s.Target, s.RetriedAt, s.Halt = r.At.Revision, r.At.Revision, nil
	if halt != nil && halt.Reason == StartTimeout {
		s.Retries++
	}
	return s, halt
}
