package rollout

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	// burstPause lets the writes of a script cause one restart.
	burstPause = 500 * time.Millisecond
	// sickPause keeps a short sickness from being a reason to try settings that are in doubt.
	sickPause = 15 * time.Second
)

func (e SettingsRead) happen(in *Instance) {
	old, s := in.newest, e.Settings
	if old != nil && old.Stamp.Same(s.Stamp) && old.Effect == s.Effect &&
		fmt.Sprint(old.Refusal) == fmt.Sprint(s.Refusal) { // a confirmation changes only that
		return
	}
	in.newest = s
	if in.program.state == absent {
		in.failure, in.deaths, in.died, in.inherited = nil, 0, false, false
		return
	}

	// The program keeps running for a write that changes nothing for it, such as an undo.
	if in.fallbacks.rename(s) {
		in.unsaved = in.unsaved || in.program.wasHealthy
	}
	if sameEffect(in.program.settings, s) {
		in.program.settings = s
	}
	if sameEffect(in.restart.settings, s) {
		in.restart.settings = s
	}

	if in.reached(in.quietAt) { // not for each write: steady ones would hold the restart back
		in.quietAt = in.now.Add(burstPause)
	}
	if !sameEffect(old, s) || !sameValues(old, s) {
		in.repeats = 0
	} else if in.failure != nil || in.queued == roster.Held {
		in.repeats++
	}
	if old != nil {
		in.failure, in.doubted, in.deaths, in.failures = nil, false, 0, 0
	}
	in.noteRefusal()
	in.redirect(old)
}

func (in *Instance) noteRefusal() {
	if in.newest.Refusal != nil {
		in.say("the program keeps its settings: %v", in.newest.Refusal)
		in.blame(roster.Refused, in.newest.Refusal.Error())
	}
}

// redirect lets a restart that is under way follow a change of the newest settings.
func (in *Instance) redirect(old *Settings) {
	switch {
	case in.restart.settings == nil:
	case in.restart.settings != old && !in.excused: // it goes back first, and then waits its turn
	case in.newest.Refusal == nil:
		in.restart.settings, in.restart.notUntil = in.newest, time.Time{}
		if in.turn == roster.Returning {
			in.turn = roster.Trying
		}
	case in.restart.settings == old && len(in.fallbacks.Known) > 0:
		in.restart.settings = in.fallbacks.Known[0]
	}
}

// considerChange decides whether the instance takes the newest settings now, or what it waits for.
func (in *Instance) considerChange() {
	p := &in.program
	if in.restart.optional && p.state == running && (!in.outdated() || in.halted() != nil) {
		in.cancelRestart()
	}
	wasQueued := in.queued
	in.queued = ""
	switch {
	case !in.outdated():
		in.toldWait = ""
	case p.state != running || in.restart.settings != nil:
	case wasQueued == "" && !in.reached(in.quietAt):
	case in.turn == roster.Trying && !p.passed,
		in.turn == roster.Returning && in.excused && !p.healthy && in.untried():
		in.takeChange() // a correction: it is out already
	case in.turn != "":
	case !p.healthy && in.sickForLong():
		in.excused = in.cfg.Service
		in.takeChange()
	case in.halted() != nil:
		in.hold()
	case !p.healthy, !in.listing.listed, !in.reached(in.store.notUntil):
	case !in.cfg.Service:
		in.takeChange()
	case in.listing.drained:
		in.excused = true
		in.takeChange()
	default:
		in.awaitTurn()
	}
}

func (in *Instance) outdated() bool {
	return in.newest != nil && in.newest.Refusal == nil && in.newest != in.program.settings
}

// halted returns the failure that keeps the newest settings from this instance, or nil.
func (in *Instance) halted() *roster.Failure {
	if in.failure != nil || in.store.roster == nil {
		return in.failure
	}
	halt := in.store.roster.Halt(in.newest.Stamp)
	if halt != nil && halt.Instance == in.store.address {
		return nil // its own record is out of date
	}
	return halt
}

// untried reports whether nothing speaks against the newest settings.
func (in *Instance) untried() bool { return in.failures == 0 && in.halted() == nil }

// sickForLong reports whether an unhealthy instance takes the newest settings without a turn. It
// serves nobody, and the change may be its cure.
func (in *Instance) sickForLong() bool {
	p := &in.program
	onTrial := in.store.roster != nil && in.store.roster.InTurn != nil
	switch {
	case in.sick && in.untried() && !onTrial:
		return true
	case p.wasHealthy:
		return in.reached(p.sickAt.Add(sickPause))
	case in.founder: // its settings have never worked anywhere
		return p.badInRow >= slowStartChecks
	}
	return in.reached(p.startedAt.Add(in.startTimeout()))
}

func (in *Instance) hold() {
	in.queued = roster.Held
	halt := in.halted()
	if halt == in.failure {
		in.halt = nil
		return
	}
	known := in.halt != nil && in.halt.Instance == halt.Instance && in.halt.Kind == halt.Kind &&
		in.halt.Settings.Same(halt.Settings)
	if !known { // each roster has its own pointer, which would look like a change of the record
		in.halt = halt
	}
	in.tellOfWait("the rollout has halted, because " + in.halt.Error())
}

func (in *Instance) awaitTurn() {
	r := in.store.roster
	if r != nil {
		in.queued = roster.Waiting
	}
	switch denied := cmp.Or(in.store.readDenied, in.store.writeDenied); {
	case denied != nil: // without a turn, all instances would restart at once
		in.tellOfWait(fmt.Sprintf("the settings have changed at revision %d, but the program keeps "+
			"the old ones, because it cannot get a turn: %v", in.newest.Stamp.Revision, denied))
	case r == nil:
	case r.Unreadable != nil:
		in.tellOfWait(fmt.Sprintf("the restart waits for %s, whose record cannot be read: %v",
			r.Unreadable.Address, r.Unreadable.Unreadable))
	case r.InTurn != nil && r.InTurn.Address != in.store.address:
		in.tellOfWait("the settings have changed: the program restarts in its turn")
	case r.InTurn == nil && r.Next != nil && r.Next.Address == in.store.address:
		in.store.mayClaim = in.reached(in.quietAt)
	}
}

func (in *Instance) tellOfWait(news string) {
	if news != in.toldWait {
		in.say("%s", news)
	}
	in.toldWait = news
}

// takeChange begins the restart with the newest settings.
func (in *Instance) takeChange() {
	p := &in.program
	in.restart = restart{settings: in.newest, optional: p.healthy && in.turn == ""}
	in.turn, in.queued = roster.Restarting, ""
}

func (in *Instance) cancelRestart() {
	in.restart, in.turn, in.excused = restart{}, "", false
}
