package rollout

import (
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	// badChecks in a row take an instance off the list.
	badChecks = 3
	// goodChecks in a row make a program ready. Many open their port before they use a setting.
	goodChecks = 4
	// After slowStart, the user learns why the program is not listed.
	slowStart = 5 * time.Second
	// proofTime is how long a program has to serve to prove settings.
	proofTime = 10 * time.Second
	// downAfter keeps a short sickness from being a reason to try settings that are in doubt.
	downAfter = 10 * time.Second
	// tryPause follows a failure with the target, before the same instance tries it again.
	tryPause = time.Minute
)

type programState int

const (
	absent programState = iota
	running
	leaving  // its first process has ended by itself
	stopping // it was told to end
)

// program is one run of the program. It stays until the next one begins.
type program struct {
	state      programState
	settings   *Settings
	startedAt  time.Time
	startLimit time.Duration
	startTook  time.Duration // until it, or the last one, was healthy

	healthy   bool
	healthyAt time.Time // the first time
	goodInRow int
	badInRow  int
	lastCheck string // the last error
	ready     bool
	proven    bool // it has passed a turn of its own

	failed     bool
	failure    string
	exited     bool // by itself
	wasServing bool // at that time
}

// trial is what the instance has done with the settings of the present state.
type trial struct {
	endedTurn int64           // its number
	failure   *roster.Failure // that halts the rollout
	failedAt  int64           // the revision of the last settings that have failed, also in a try
	retryAt   time.Time
}

func (e Checked) happen(in *Instance) {
	p := &in.program
	switch {
	case p.state != running:
	case e.Err == nil:
		if p.healthyAt.IsZero() {
			p.healthyAt, p.startTook = in.now, in.now.Sub(p.startedAt)
		}
		p.healthy, p.goodInRow, p.badInRow = true, p.goodInRow+1, 0
		p.ready = p.ready || p.goodInRow >= goodChecks
	default:
		p.goodInRow, p.badInRow, p.lastCheck = 0, p.badInRow+1, e.Err.Error()
		p.healthy = p.healthy && p.badInRow < badChecks
		if in.phase == roster.Starting && in.cause == "" && in.now.Sub(p.startedAt) >= slowStart {
			in.cause = p.lastCheck
			in.tell(&in.listing.told, "the program is not healthy yet: "+in.cause)
		}
	}
}

func (ProgramLeaving) happen(in *Instance) {
	if in.program.state == running {
		in.program.state = leaving
	}
}

func (e ProgramEnded) happen(in *Instance) {
	p := &in.program
	told := p.state == stopping
	p.state, p.healthy = absent, false
	if (in.stopAsked && !e.Crashed) || (!in.stopAsked && told) {
		return
	}
	p.exited, p.wasServing = true, in.phase == roster.Serving
	switch {
	case e.NotStarted:
		in.fail(roster.StartFailed, e.Failure)
	case e.Failure != "":
		in.fail(roster.Crashed, "the program has ended: "+e.Failure)
	case in.cfg.Service && p.healthyAt.IsZero():
		in.fail(roster.StartFailed, "the program has ended: exit status 0")
	default:
		in.fail(roster.Completed, "the program has ended: exit status 0")
	}
}

// fail notes a failure of the program, and whether it counts against its settings.
func (in *Instance) fail(reason roster.Reason, cause string) {
	c, p, t := &in.course, &in.program, &in.trial
	in.reason, in.cause, p.failed, p.failure = reason, cause, true, cause
	switch {
	case c.turn == nil && !in.isAhead(p.settings):
		return // its settings are final, so they are not the cause
	case in.mayTakeTarget() && in.isOutdated(p.settings):
		return // it takes the correction in the same turn
	}

	t.failedAt, t.retryAt = revisionOf(p.settings), in.now.Add(tryPause)
	if t.failedAt >= c.state.Target && (c.turn == nil || c.turn.Kind != roster.Try) {
		t.failure = &roster.Failure{Settings: p.settings.Stamp, Reason: reason,
			Cause: shorten(cause)}
	}
	in.endTurn()
}

// noteRecovery waits for four checks: a program may crash again and again after the first one.
func (in *Instance) noteRecovery() {
	if in.phase == roster.Serving && in.program.ready {
		in.reason, in.cause = "", ""
	}
}

// judgeTurn ends the turn when the instance has nothing more to show.
func (in *Instance) judgeTurn() {
	c, p := &in.course, &in.program
	switch {
	case c.turn == nil, !c.current, p.state != running:
	case in.mayTakeTarget() && in.isOutdated(p.settings): // its restart is still to come
	case in.phase == roster.Unhealthy, in.phase == roster.Down: // a halt or an undo came first
		in.endTurn()
	case in.phase != roster.Serving, p.badInRow > 0, !in.listing.listed:
	case c.turn.Kind == roster.Wave:
		in.endTurn()
	case in.reached(p.healthyAt.Add(proofTime)):
		p.proven = true
		in.endTurn()
	}
}

func (in *Instance) endTurn() {
	if t := in.course.turn; t != nil {
		in.trial.endedTurn, in.course.turn = t.Number, nil
	}
}
