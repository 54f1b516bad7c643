package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	// firstSoak is how much longer the first instance with a change keeps the turn.
	firstSoak = 7 * time.Second
	// probation is how long after its proof a failure of a program counts against new settings. It
	// lasts longer while their rollout is not complete.
	probation = time.Minute

	// A program gets startFactor times as long to become healthy as the last one. Each new attempt
	// with the same values doubles that: they may be good, and only make the start slow.
	startFactor         = 3
	minStartTimeout     = 30 * time.Second
	unknownStartTimeout = 2 * time.Minute
	maxStartTimeout     = 10 * time.Minute // of its growth

	// While all settings fail, the pause between two starts grows: the cause may pass.
	firstRetry = time.Second
	maxRetry   = 30 * time.Second
)

// judge draws the conclusions from the health of the running program.
func (in *Instance) judge() {
	p := &in.program
	if p.state != running || in.restart.settings != nil {
		return
	}
	if !p.passed && p.goodInRow >= goodChecks {
		in.pass()
	}
	switch {
	case p.wasHealthy && !p.healthy:
		in.judgeUnhealthy("the program is not healthy: " + in.cause)
	case p.passed:
		in.judgeProven()
	case in.reached(p.startedAt.Add(in.startTimeout())):
		cause := "its checks keep failing"
		if p.lastCheck != nil {
			cause = p.lastCheck.Error()
		}
		if !p.healthy {
			in.sick, in.cause = true, cmp.Or(in.cause, cause)
		}
		in.judgeUnhealthy(fmt.Sprintf("the program was not healthy after %v: %s",
			in.startTimeout().Round(time.Second), cause))
	}
}

func (in *Instance) startTimeout() time.Duration {
	took := in.startTook
	if took == 0 && in.store.roster != nil {
		took = time.Duration(in.store.roster.StartSeconds) * time.Second
	}
	// A very long start has rather waited for something, such as its database.
	first := max(minStartTimeout, startFactor*min(took, maxStartTimeout))
	if took == 0 {
		first = unknownStartTimeout
	}
	return clock.Backoff(first, max(first, maxStartTimeout), in.failures/2+in.repeats)
}

// judgeStart is for an instance that takes no changes. Nobody must wait for it without end.
func (in *Instance) judgeStart() {
	p := &in.program
	if p.wasHealthy {
		in.crashes = 0
	}
	if p.state == running && !p.wasHealthy && in.reached(p.startedAt.Add(unknownStartTimeout)) {
		in.sick = true
	}
}

func (in *Instance) pass() {
	p := &in.program
	p.passed, p.passedAt, in.anyPassed, in.unsaved = true, in.now, true, true
	in.fallbacks.promote(p.settings)
	if p.settings == in.fallbacks.Good {
		in.fallbacks.Known = []*Settings{p.settings}
	}
	if in.turn == "" {
		in.excused = false // it serves, so a later failure tells something about its settings
	}
}

func (in *Instance) judgeProven() {
	p := &in.program
	if in.turn != "" && in.listing.listed && p.badInRow == 0 &&
		(!in.triesFirst() || in.reached(p.passedAt.Add(firstSoak))) {
		in.excused = in.excused && p.settings == in.newest
		in.turn = ""
	}
	if in.failure != nil && in.turn == "" && in.failureIsOver() {
		in.failure, in.doubted = nil, false
	}

	unsettled := p.settings != in.fallbacks.Good || in.failures > 0 || in.crashes > 0
	if !unsettled || in.turn != "" || !in.reached(p.passedAt.Add(probation)) {
		return
	}
	in.failures, in.crashes = 0, 0
	if p.settings != in.fallbacks.Good && !in.rollsOut(p.settings.Stamp) {
		in.settle()
	}
}

// triesFirst reports whether others wait for the first result of a change.
func (in *Instance) triesFirst() bool {
	r := in.store.roster
	if r == nil || r.Next == nil || in.turn != roster.Trying || in.excused {
		return false
	}
	tried := in.program.settings.Stamp
	return slices.ContainsFunc(tried.Layers, func(l roster.Layer) bool {
		return !r.Serves(l) && r.Next.Wants.ID(l.Prefix) == l.ID
	})
}

// failureIsOver is for an instance whose program is proven.
func (in *Instance) failureIsOver() bool {
	switch {
	case in.failure.Kind == roster.Refused:
		return false
	case in.program.settings == in.newest: // they work now, as after a new password
		return in.reached(in.program.passedAt.Add(firstSoak))
	case in.doubted: // the old ones had failed, too, and work now: the cause was elsewhere
		return true
	}
	// It was sick at that time. Now it can try them in its turn, where the result counts.
	return in.failure.Excused && in.listing.listed && !in.listing.drained
}

// rollsOut reports whether other instances have yet to take some settings, or have failed to.
func (in *Instance) rollsOut(s *roster.Stamp) bool {
	r := in.store.roster
	if r == nil {
		return false
	}
	halt := r.Halt(s)
	halted := halt != nil && (halt.Kind != roster.Gone || r.Held > 0)
	return halted || r.InTurn != nil || r.Next != nil
}

// settle makes the settings of the program the last good ones.
func (in *Instance) settle() {
	s := in.program.settings
	in.fallbacks = Fallbacks{Known: []*Settings{s}, Good: s}
	in.unsaved, in.founder, in.excused = true, false, false
	if s == in.newest {
		in.deaths = 0
	}
}

func (in *Instance) judgeUnhealthy(cause string) {
	p := &in.program
	switch {
	case p.settings == in.fallbacks.Good && in.turn == "":
		// Its settings are not the cause. considerChange gives it newer ones.
	case in.alternative() == nil, in.excused && p.settings == in.newest && in.othersServe():
		in.turn = "" // no other settings would do better
	default:
		in.fail(cause)
	}
}

// othersServe reports whether the newest settings work elsewhere.
func (in *Instance) othersServe() bool {
	r := in.store.roster
	if r == nil || r.Halt(in.newest.Stamp) != nil {
		return false
	}
	return slices.ContainsFunc(r.Entries, func(e *roster.Entry) bool {
		return e.Serves() && in.newest.Stamp.SameKeys(e.Runs)
	})
}

// judgeExit decides what follows a program that has ended by itself.
func (in *Instance) judgeExit(failure string) {
	p := &in.program
	cause := "the program has ended: " + cmp.Or(failure, "exit status 0")
	switch {
	case in.alternative() == nil:
		// The process manager decides what follows a crash.
	case failure == "" && !in.cfg.Service && in.turn == "":
		// It has done its work, which must not be done again with other settings.
	case !in.anyPassed && in.failures+1 >= len(in.choices()):
		// It has never worked, with any settings.
	case p.settings == in.fallbacks.Good && p.passed && in.failures == 0:
		// One crash is no reason to skip the queue, or to try what has failed elsewhere.
		in.say("%s. It starts again", cause)
		in.failures++
		in.restart = restart{settings: p.settings}
	default:
		in.fail(cause)
	}
}

// choices returns all settings that the instance can run, in the order in which it tries them.
func (in *Instance) choices() []*Settings {
	var all []*Settings
	if in.newest != nil && in.newest.Refusal == nil {
		all = append(all, in.newest)
	}
	for _, s := range in.fallbacks.Known {
		if s != in.newest {
			all = append(all, s)
		}
	}
	return all
}

// alternative returns the settings that follow if those of the program fail, or nil.
func (in *Instance) alternative() *Settings {
	all := in.choices()
	if len(all) == 0 {
		return nil
	}
	next := all[(slices.Index(all, in.program.settings)+1)%len(all)]
	if next == in.program.settings {
		return nil
	}
	return next
}

// fail gives up the settings of the program, and goes on to the alternative.
func (in *Instance) fail(cause string) {
	failed, next := in.program.settings, in.alternative()
	if next == in.newest && !slices.Contains(in.choices(), failed) { // it has a correction already
		in.restart, in.turn = restart{settings: next}, roster.Restarting
		return
	}
	if failed == in.newest {
		in.blame(roster.Failed, cause)
		if failed != in.fallbacks.Good {
			in.fallbacks.drop(failed)
			in.unsaved = in.anyPassed
		}
	}
	if in.turn == roster.Returning && !in.excused {
		// It is sick with any settings. Its failure halts this change, and it holds up no other.
		in.doubted, in.excused = in.failure != nil, true
	}

	var pause time.Duration
	if in.failures > 0 {
		pause = clock.Backoff(firstRetry, maxRetry, in.failures-1)
	}
	in.failures++
	in.sick, in.cause = true, cause
	in.restart = restart{settings: next, notUntil: in.now.Add(pause)}
	in.turn = roster.Returning
	way := "going back to the last good ones"
	if next == in.newest {
		in.turn, in.excused, way = roster.Trying, in.cfg.Service, "trying the newest ones"
	}
	in.say("the settings of revision %d have failed, because %s: %s, of revision %d",
		failed.Stamp.Revision, cause, way, next.Stamp.Revision)
}

// blame notes a failure of the newest settings. The first one that halts the rollout stays.
func (in *Instance) blame(kind roster.FailureKind, cause string) {
	excused := (in.excused || in.listing.drained) && kind != roster.Refused
	if in.failure != nil && (excused || !in.failure.Excused) {
		return
	}
	in.failure = &roster.Failure{Kind: kind, Settings: in.newest.Stamp, Cause: shorten(cause),
		Changed:  in.newest.Stamp.ChangedSince(stampOf(in.fallbacks.Good)),
		Instance: in.store.address, Machine: in.cfg.Machine, Excused: excused}
}
