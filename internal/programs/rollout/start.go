package rollout

import (
	"cmp"
	"errors"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	// pendingLimit is how long a start waits for a cluster that has not refused or failed yet.
	pendingLimit = 10 * time.Second

	// A program gets startFactor times as long to become healthy as the last one.
	startFactor     = 3
	minStartLimit   = 30 * time.Second
	firstStartLimit = 2 * time.Minute  // new code may be slower than that of the others
	maxStartLimit   = 10 * time.Minute // of its growth
)

// startVerdict says whether a Pending instance can go on.
type startVerdict int

const (
	undecided startVerdict = iota
	mayStart
	nothingToStart
)

// planStart sets the choice. An instance of a service starts only when its record has it: so no
// rollout completes unseen meanwhile, and the others know what has killed its machine.
func (in *Instance) planStart() startVerdict {
	k, c, p := &in.known, &in.course, &in.program
	in.choice, in.chosen = nil, false
	cutOff := in.cfg.Service &&
		(in.store.failed || in.store.denied() != nil || in.reached(in.since.Add(pendingLimit)))

	var choice *Settings
	switch {
	case in.cfg.Service && !cutOff && !in.agreesWithState():
		return undecided
	case !in.cfg.Follows:
		choice = usable(k.newest)
	case in.store.denied() != nil: // nobody would give it a turn
		choice = cmp.Or(usable(k.newest), k.copy.Settings)
	case cutOff:
		choice = cmp.Or(k.copy.Settings, usable(k.newest))
	case in.mayTakeTarget():
		choice = c.target
	case !in.cfg.Service && p.settings == nil && k.newest != nil && k.newest.Loss == nil:
		// They are refused, and nothing would show that it runs old ones.
	default:
		choice = cmp.Or(c.stable, c.target, p.settings)
	}

	hasSettings := in.cfg.Follows || k.newest != nil
	switch {
	case hasSettings && choice == nil:
		return nothingToStart
	case p.exited && (choice == nil || sameEffect(choice, p.settings)):
		return nothingToStart
	case !in.cfg.Service && in.reason == roster.Completed:
		return nothingToStart // it has done its work, which must not be done again
	}
	in.choice, in.chosen = choice, true
	if in.cfg.Service && !cutOff && !in.recordIsStored() {
		return undecided
	}
	return mayStart
}

// agreesWithState reports whether a start has nothing left to change in the stored state.
func (in *Instance) agreesWithState() bool {
	r := in.store.roster
	if r == nil || !in.cfg.Follows {
		return r != nil
	}
	return in.course.current && in.stateAtStart() == r.Stored.State
}

func (in *Instance) refusalOfStart() error {
	k := &in.known
	if s := cmp.Or(in.course.wanted, k.newest); s != nil && usable(s) == nil {
		return cmp.Or(s.Refusal, s.Loss)
	}
	return errors.New("the cluster does not answer, and there is no local copy of the settings")
}

// stateAtStart returns the state that an instance stores before a start, or with its first record.
// It cannot wait for the leader: there may be none, and its record replaces that of the last
// process, which may have vanished with the target.
func (in *Instance) stateAtStart() roster.State {
	r, c := in.rosterBeforeRecord(), &in.course
	s := r.Observe()
	if c.wanted.Stamp.IsAfter(s.Target) {
		s = s.Raised(c.wanted.Stamp.Revision)
	}
	switch {
	case in.phase != roster.Pending, c.target == nil:
	case s.Halt == nil && in.program.settings == nil && wasStopped(r):
		// People stop a service so that old and new settings never mix.
		s.Target = max(s.Target, in.known.newest.Stamp.Revision)
		s.Stable = s.Target
	case s.Turn == nil && c.stable != nil && in.wantsTry(c.stable, s) && mayTry(r, s):
		s.Turn = turnFor(r, s, roster.Try, in.cfg.Process)
	}
	return s
}

// wasStopped reports whether no instance runs, and the last one was stopped in order.
func wasStopped(r *roster.Roster) bool {
	var last *roster.Entry
	for _, e := range r.Entries {
		switch {
		case e.Live() && (e.Wants != nil || e.Unreadable != nil):
			return false
		case e.Wants != nil && (last == nil || e.Modified > last.Modified):
			last = e
		}
	}
	return last == nil || last.WasStopped()
}

// wantsTry reports whether an instance that does not serve asks for the target, instead of some
// other settings. New code, or a revoked password, may need the change.
func (in *Instance) wantsTry(instead *Settings, s roster.State) bool {
	p, t := &in.program, &in.trial
	switch {
	case !in.isOutdated(instead):
		return false
	case t.failedAt >= revisionOf(in.course.target) && !in.reached(t.retryAt):
		return false
	case in.phase == roster.Down, in.phase == roster.Pending && p.exited && !p.wasServing:
		return true
	}
	return s.Halt == nil && (in.phase == roster.Pending || in.phase == roster.Starting)
}

func (in *Instance) start() {
	k, last := &in.known, in.program
	if in.choice != nil && in.cfg.Follows {
		in.tellOfChoice(last)
		// Without a rollout, the copy has what the process has begun with.
		unruled := last.settings == nil && (!in.cfg.Service || in.store.denied() != nil)
		if k.copy.Settings == nil || (unruled && in.choice != k.copy.Settings) {
			in.save(Copy{Settings: in.choice})
		}
	}
	in.program = program{state: running, settings: in.choice, startedAt: in.now,
		startTook: last.startTook, startLimit: in.startLimit()}
	in.do(Start{in.choice})
}

func (in *Instance) tellOfChoice(last program) {
	c, revision := &in.course, in.choice.Stamp.Change
	switch {
	case !c.current, c.wanted == nil, in.choice != c.stable, sameEffect(in.choice, c.wanted):
	case last.settings == nil:
		in.say("the newest settings are not stable, so the program starts with the last good ones, "+
			"of revision %d", revision)
	case last.failed:
		in.say("the settings of revision %d have failed, because %s: going back to the last good "+
			"ones, of revision %d", last.settings.Stamp.Change, last.failure, revision)
	}
}

func (in *Instance) startLimit() time.Duration {
	took, limit := in.program.startTook, minStartLimit
	if r := in.store.roster; took == 0 && r != nil {
		for _, e := range r.Entries {
			took = max(took, time.Duration(e.StartSeconds)*time.Second)
		}
	}
	if in.program.startTook == 0 {
		limit = firstStartLimit
	}
	// A very long start has rather waited for something, such as its database.
	limit = max(limit, startFactor*min(took, maxStartLimit))
	// The settings may be good, and only make the start slow.
	return clock.Backoff(limit, max(limit, maxStartLimit), in.course.state.Retries)
}
