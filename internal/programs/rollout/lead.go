package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	// waveShare of the instances that serve may restart at once.
	waveShare = 4
	// startingWait bounds how long a turn waits for instances that start.
	startingWait = 30 * time.Second
)

// leader has the timers of the instance that changes the state for all. If each one did, their
// writes would grow with the square of their number. A loss of the timers only delays a step.
type leader struct {
	witness   string // a process that serves with the target, while none serves with older settings
	target    int64
	calmSince time.Time
	dueSince  time.Time // an instance could get a turn
}

// lead returns the state that follows from a roster.
func (in *Instance) lead(r *roster.Roster) roster.State {
	s, l := r.Observe(), &in.leader
	s.History = cmp.Or(s.History, r.At.History)
	hasTarget := func(e *roster.Entry) bool {
		return e.Serves() && e.Rollout == s.ID && e.Runs.Revision >= s.Target
	}
	older := r.First(func(e *roster.Entry) bool { return e.Serves() && !hasTarget(e) })
	l.watch(in.now, r, s.Target, older == nil, hasTarget)
	if older == nil || s.Turn != nil || s.Halt != nil {
		l.dueSince = time.Time{}
	} else if l.dueSince.IsZero() {
		l.dueSince = in.now
	}

	// Instances that crash with the stable settings may try one after the other. If the target has
	// passed a turn, they need not prove it again.
	provenTry := s.Turn != nil && s.Turn.Kind == roster.Try &&
		r.First(func(e *roster.Entry) bool { return hasTarget(e) && e.Ahead && e.Proven }) != nil
	switch {
	case r.First(func(e *roster.Entry) bool { return isUnheard(e, s) }) != nil:
		// It may refuse the target, or be doing anything.
	case s.Halt == nil && l.witness != "" && (s.Turn == nil || provenTry):
		if s.Stable != s.Target && in.reached(l.calmSince.Add(proofTime)) {
			s.Stable = s.Target
		}
	case s.Turn != nil:
	case s.Halt == nil && older != nil:
		if r.First(isStarting) == nil || in.reached(l.dueSince.Add(startingWait)) {
			s.Turn = turnOfServing(r, s, older, hasTarget)
		}
	case mayTry(r, s):
		s.Turn = turnOfDown(r, s)
	}
	return s
}

// watch keeps the time for which one instance has served with the target, and none with older ones.
func (l *leader) watch(
	now time.Time, r *roster.Roster, target int64, calm bool, hasTarget func(*roster.Entry) bool,
) {
	same := func(e *roster.Entry) bool { return e.Process == l.witness && hasTarget(e) }
	if calm && l.target == target && r.First(same) != nil {
		return
	}
	l.witness, l.target, l.calmSince = "", target, now
	if e := r.First(hasTarget); calm && e != nil {
		l.witness = e.Process
	}
}

func isUnheard(e *roster.Entry, s roster.State) bool {
	return (e.Live() && e.Unreadable != nil) ||
		(e.Follows() && (e.Rollout != s.ID || e.Wants.Revision < s.Target))
}

func isStarting(e *roster.Entry) bool {
	return e.Follows() &&
		(e.Phase == roster.Pending || e.Phase == roster.Starting || e.Phase == roster.Restarting)
}

// mayTry reports whether an instance that does not serve may get the turn. Outside of a halt, those
// that serve come first: only their failure tells something about the settings.
func mayTry(r *roster.Roster, s roster.State) bool {
	if s.Halt != nil {
		return !s.Halt.NoTries
	}
	return r.First(func(e *roster.Entry) bool {
		return e.Serves() && e.Runs.Revision < e.Wants.Revision
	}) == nil
}

// turnOfServing begins with one instance. Only one with the same keys proves them for a wave: a
// canary may override the very key that is bad.
func turnOfServing(
	r *roster.Roster, s roster.State, first *roster.Entry, hasTarget func(*roster.Entry) bool,
) *roster.Turn {
	proof := r.First(func(e *roster.Entry) bool {
		return hasTarget(e) && e.Proven && e.Runs.SameKeys(first.Wants)
	})
	if proof == nil {
		return turnFor(r, s, roster.Single, first.Process)
	}
	listed := 0
	var holders []string
	for _, e := range r.Entries {
		if e.Serves() && !e.Drained {
			listed++
		}
		if e.Serves() && !hasTarget(e) && e.Wants.SameKeys(first.Wants) {
			holders = append(holders, e.Process)
		}
	}
	return turnFor(r, s, roster.Wave, holders[:min(len(holders), max(1, listed/waveShare))]...)
}

// turnOfDown chooses the instance that has waited longest. Their clocks need not agree.
func turnOfDown(r *roster.Roster, s roster.State) *roster.Turn {
	var next *roster.Entry
	for _, e := range r.Entries {
		if e.Follows() && e.AsksTry && (next == nil || e.Modified < next.Modified) {
			next = e
		}
	}
	if next == nil {
		return nil
	}
	return turnFor(r, s, roster.Try, next.Process)
}

func turnFor(
	r *roster.Roster, s roster.State, kind roster.TurnKind, holders ...string,
) *roster.Turn {
	return &roster.Turn{Number: r.At.Revision, Kind: kind, Target: s.Target,
		Holders: slices.Sorted(slices.Values(holders))}
}
