package rollout

import (
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// Config describes an instance.
type Config struct {
	Service  bool // it is listed, and has a record
	External bool // its program runs by itself, and is only checked
	Follows  bool // it takes each change of its settings
	// ShutdownDelay is the time that callers get to notice that the instance has left.
	ShutdownDelay time.Duration

	// Offline says that the cluster is down. Then an instance that follows settings needs a Copy.
	Offline bool
	Newest  *Settings // nil for an instance without settings, and if it is Offline
	Copy    Copy

	Machine string
	Process string // differs from that of each other process
}

// Instance is the state of one instance.
type Instance struct {
	cfg     Config
	now     time.Time
	wakeAt  time.Time
	actions []Action

	phase     roster.Phase
	since     time.Time
	reason    roster.Reason // as in its record
	cause     string
	stopAsked bool
	chosen    bool      // a Pending instance has the settings of its next start
	choice    *Settings // these; nil for a program without any

	known   known
	course  course
	program program
	trial   trial
	listing listing
	store   store
	leader  leader
	told    string // the last news of the rollout
}

// New returns an instance whose program has not started.
func New(cfg Config) *Instance {
	in := &Instance{cfg: cfg, phase: roster.Pending, known: newKnown(cfg)}
	in.store.failed = cfg.Offline
	return in
}

// Step takes an event, and returns what to do, in this order.
func (in *Instance) Step(now time.Time, e Event) []Action {
	if in.phase == roster.Ended {
		return nil
	}
	in.now, in.wakeAt, in.actions = now, time.Time{}, nil
	if in.since.IsZero() {
		in.since = now
	}

	e.happen(in)
	for in.phase != roster.Ended {
		in.setCourse()
		in.noteRecovery()
		in.judgeTurn()
		in.steer()
		next := nextPhase(in.phase, in.facts())
		if next == in.phase {
			in.publish()
			break
		}
		in.enter(next)
	}
	return in.actions
}

// WakeAt returns when the instance needs a Tick, unless another event comes before. It is zero if
// the instance waits for no time.
func (in *Instance) WakeAt() time.Time { return in.wakeAt }

// reached reports whether a time has come. Otherwise the instance wakes then.
func (in *Instance) reached(t time.Time) bool {
	if !in.now.Before(t) {
		return true
	}
	if in.wakeAt.IsZero() || t.Before(in.wakeAt) {
		in.wakeAt = t
	}
	return false
}

func (in *Instance) do(a Action) { in.actions = append(in.actions, a) }

func (in *Instance) say(format string, args ...any) { in.do(Say{fmt.Sprintf(format, args...)}) }

// tell says a state that lasts only once.
func (in *Instance) tell(told *string, news string) {
	if news != *told && news != "" {
		in.say("%s", news)
	}
	*told = news
}

func (Tick) happen(*Instance) {}

func (StopAsked) happen(in *Instance) { in.stopAsked = true }
