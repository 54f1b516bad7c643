package rollout

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// facts are all that the next phase depends on.
type facts struct {
	stopAsked bool
	program   programState
	unlisted  bool // no withdrawal is under way
	start     startVerdict

	healthy    bool
	passed     bool // it has had the good checks that its start needs
	overdue    bool // the time for the phase is over
	restartDue bool // it should run other settings, and reaches the cluster
}

// nextPhase is the table of transitions. The first row that fits counts.
func nextPhase(from roster.Phase, f facts) roster.Phase {
	switch {
	case from == roster.Terminating && f.program == absent && f.unlisted:
		return roster.Ended
	case f.stopAsked:
		return roster.Terminating

	case from == roster.Pending && f.start == mayStart:
		return roster.Starting
	case from == roster.Pending && f.start == nothingToStart && f.unlisted:
		return roster.Ended // the process manager decides what follows
	case f.program == absent:
		return roster.Pending
	case f.program != running:
		return from // it is about to end

	case from == roster.Starting && f.passed:
		return roster.Serving
	case from == roster.Starting && f.overdue:
		return roster.Down
	case from == roster.Serving && !f.healthy:
		return roster.Unhealthy
	case (from == roster.Unhealthy || from == roster.Down) && f.healthy && f.passed:
		return roster.Serving
	case from == roster.Unhealthy && f.overdue:
		return roster.Down

	case f.restartDue:
		return roster.Restarting
	case from == roster.Restarting && f.healthy:
		// An undo, a halt or an outage came before the stop.
		return roster.Serving
	case from == roster.Restarting:
		return roster.Down
	}
	return from
}

func (in *Instance) facts() facts {
	p := &in.program
	f := facts{stopAsked: in.stopAsked, program: p.state, unlisted: !in.listing.withdrawing,
		healthy: p.healthy, passed: p.healthy && (p.ready || in.course.turn == nil),
		restartDue: in.online() && in.restartDue()}
	switch in.phase {
	case roster.Pending:
		f.start = in.planStart()
	case roster.Starting:
		f.overdue = in.reached(p.startedAt.Add(p.startLimit))
	case roster.Unhealthy:
		f.overdue = in.reached(in.since.Add(downAfter))
	}
	return f
}

// enter does what belongs to a transition.
func (in *Instance) enter(to roster.Phase) {
	from, p := in.phase, &in.program
	in.phase, in.since = to, in.now
	switch {
	case to == roster.Starting:
		in.start()
	case to == roster.Serving && in.reason == "":
		in.cause = "" // of a slow start
	case to == roster.Unhealthy:
		in.tell(&in.listing.told, "the program is not healthy: "+p.lastCheck)
		in.fail(roster.ChecksFailed, "the program is not healthy: "+p.lastCheck)
		in.cause = p.lastCheck
	case to == roster.Down && from == roster.Starting:
		in.fail(roster.StartTimeout, fmt.Sprintf("the program was not healthy after %v: %s",
			p.startLimit.Round(time.Second), cmp.Or(p.lastCheck, "its checks keep failing")))
	case to == roster.Down && in.reason == "":
		in.reason, in.cause = roster.ChecksFailed, p.lastCheck
	case to == roster.Ended:
		in.exit()
	}
}

func (in *Instance) exit() {
	var last Exit
	switch {
	case in.program.exited: // its end has given the reason, also if a stop has followed
	case in.stopAsked:
		in.reason, in.cause = roster.Stopped, "it was stopped"
	default:
		last.Refusal = in.refusalOfStart()
		in.reason, in.cause = roster.StartFailed, "the program was not started: "+last.Refusal.Error()
	}
	if in.mayWriteLastRecord() {
		last.Record = new(in.stamped(in.record()))
	}
	in.do(last)
}
