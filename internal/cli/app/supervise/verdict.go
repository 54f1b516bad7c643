package supervise

import "time"

// TellReady tells systemd that the unit has started, although no program runs: cairn waits for a
// lock or a task, or has no program. status is shown until a program starts, and may be empty.
func (s *Signals) TellReady(status string) { s.ofUnit().tellReady(status) }

// HasUnit reports whether TellReady can have an effect.
func (s *Signals) HasUnit() bool { return s.ofUnit() != nil }

func (s *Signals) ofUnit() *unit {
	if s == nil {
		return nil
	}
	return s.unit
}

func (s *Signals) watchdogStrikes() <-chan struct{} {
	if s == nil {
		return nil
	}
	return s.struck
}

// hasVerdict reports whether systemd stops cairn for a failure.
func (s *Signals) hasVerdict() bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.verdict != noVerdict
}

// judge adds what systemd knows of the end of a program.
func (s *Signals) judge(r Result, began time.Time) Result {
	if s == nil {
		return r
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.verdict != noVerdict && s.verdictAt.After(began):
		return r.judged(s.verdict)
	case r.Code != 0 && s.stop == 0: // the stop may still come
		return r.judged(s.unit.memoryVerdict())
	}
	return r
}
