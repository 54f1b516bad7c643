package rollout

import (
	"cmp"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// listing is the place of the instance in the list of its service.
type listing struct {
	announced   bool // the instance is listed, or its driver tries to list it
	listed      bool // the store has confirmed that, or has the instance as drained
	drained     bool // at the last registration
	withdrawing bool
	noticedAt   time.Time // callers know that the instance has left
	told        string    // a state that lasts is told once
}

func (e Registered) happen(in *Instance) {
	l := &in.listing
	if !l.announced {
		return
	}
	l.listed = e.Err == nil || e.Drained
	if l.listed {
		l.drained = e.Drained
	}
	switch {
	case e.Err == nil:
		in.tellOfList("the instance is listed")
	case e.Drained:
		in.tellOfList(e.Err.Error())
	default:
		in.tellOfList("the instance has to register again: " + e.Err.Error())
	}
}

func (e Withdrawn) happen(in *Instance) {
	in.listing.withdrawing, in.listing.noticedAt = false, in.now.Add(in.cfg.ShutdownDelay)
	if !in.sick { // the user does not know of bad checks
		in.listing.told = ""
	}
	if e.Err == nil {
		in.say("the instance has left the list")
		return
	}
	in.say("the instance may stay listed until its lease ends: %v", e.Err)
	if in.restart.optional && in.program.state == running { // an outage must not stop a program
		in.cancelRestart()
		in.pauseStore()
	}
}

func (in *Instance) tellOfList(news string) {
	if news != in.listing.told {
		in.say("%s", news)
	}
	in.listing.told = news
}

func (ProgramLeaving) happen(in *Instance) {
	if in.program.state == running {
		in.program.state, in.program.health = leaving, health{}
	}
}

func (e ProgramEnded) happen(in *Instance) {
	p := &in.program
	told := p.state == stopping
	p.state, p.health, p.result = ended, health{}, cmp.Or(e.Failure, roster.CleanExit)
	if in.cfg.Follows && !told && !in.stopAsked && in.restart.settings == nil {
		in.judgeExit(e.Failure)
	}
}

// steer brings the list and the program in line with the decisions.
func (in *Instance) steer() {
	p, l := &in.program, &in.listing
	mustEnd := in.stopAsked || in.restart.settings != nil
	if l.announced && (mustEnd || !p.healthy) { // first of all: callers would fail
		l.announced, l.listed, l.withdrawing = false, false, true
		in.do(Withdraw{})
	}
	switch {
	case p.state == absent && in.stopAsked:
		in.exit()
	case l.withdrawing && (in.restart.settings == nil || p.state != ended):
	case p.state == ended && in.restart.settings == nil:
		in.exit()
	case p.state == ended:
		in.startAgain()
	case p.state != running:
	case !mustEnd:
		in.announce()
	case !in.reached(l.noticedAt):
	case in.cfg.External:
		in.exit() // after the delay, so that a script can stop the program next
	default:
		in.stop()
	}
}

func (in *Instance) announce() {
	p, l := &in.program, &in.listing
	if !in.cfg.Service || l.announced || !p.healthy {
		return
	}
	// While others serve, no call goes to a program that may be about to fail.
	if r := in.store.roster; in.turn == roster.Trying && !p.passed && r != nil && r.Healthy > 0 {
		return
	}
	l.announced = true
	in.do(Announce{})
}

func (in *Instance) stop() {
	if in.turn == roster.Restarting {
		in.say("the settings have changed: restarting the program")
	}
	in.program.state, in.program.health = stopping, health{}
	in.do(Stop{})
}

func (in *Instance) startAgain() {
	if !in.reached(in.restart.notUntil) {
		return
	}
	if in.turn == roster.Restarting {
		in.turn = roster.Trying
	}
	in.start(in.restart.settings)
}

func (in *Instance) start(s *Settings) {
	in.program, in.restart = program{state: running, settings: s, startedAt: in.now}, restart{}
	in.do(Start{s})
	if in.cfg.Follows {
		in.reached(in.now.Add(in.startTimeout())) // also if no check ever answers
	}
}

func (in *Instance) exit() {
	in.exited = true
	var last Exit
	if in.store.serial > 0 {
		record := in.stamped(in.record())
		last.Record = &record
	}
	in.do(last)
}
