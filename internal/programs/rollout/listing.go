package rollout

import (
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
	told        string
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
		in.tell(&l.told, "the instance is listed")
	case e.Drained:
		in.tell(&l.told, e.Err.Error())
	default:
		in.tell(&l.told, "the instance has to register again: "+e.Err.Error())
	}
}

func (e Withdrawn) happen(in *Instance) {
	l := &in.listing
	l.withdrawing, l.noticedAt, l.told = false, in.now.Add(in.cfg.ShutdownDelay), ""
	if e.Err == nil {
		in.say("the instance has left the list")
		return
	}
	in.say("the instance may stay listed until its lease ends: %v", e.Err)
	in.noteStoreFailure() // so no working program stops
}

// steer brings the list and the program in line with the phase.
func (in *Instance) steer() {
	p, l := &in.program, &in.listing
	switch listed := in.belongsInList(); {
	case l.announced && !listed:
		l.announced, l.listed, l.withdrawing = false, false, true
		in.do(Withdraw{})
	case !l.announced && listed && !l.withdrawing:
		l.announced = true
		in.do(Announce{})
	}

	switch {
	case in.phase != roster.Restarting && in.phase != roster.Terminating:
	case p.state != running, l.withdrawing, !in.reached(l.noticedAt):
	case in.cfg.External: // the command ends after the delay, so that a script can stop it next
		p.state = absent
	case in.phase == roster.Terminating:
		p.state = stopping
		in.do(Stop{})
	case in.online() && in.restartDue() && (!in.cfg.Service || in.recordIsStored()):
		if in.mayTakeTarget() || !in.isAhead(p.settings) {
			in.say("the settings have changed: restarting the program")
		}
		p.state = stopping
		in.do(Stop{})
	}
}

func (in *Instance) belongsInList() bool {
	p, r := &in.program, in.store.roster
	switch {
	case !in.cfg.Service, p.state != running, !p.healthy:
		return false
	case in.phase == roster.Starting:
		// While others serve, no call goes to a program that may be about to fail.
		return in.listing.announced || r == nil || r.First(func(e *roster.Entry) bool {
			return e.Serves() && !e.Drained && e.Address != in.store.address
		}) == nil
	}
	return in.phase == roster.Serving
}
