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

	// Newest are the settings in the cluster. They are nil for an instance without settings, and if
	// the cluster is down. Then an instance that follows them needs a Copy.
	Newest *Settings
	Copy   Fallbacks

	Machine string
	Process string // differs from that of each other process
}

// Instance is the state of one instance.
type Instance struct {
	cfg     Config
	now     time.Time
	wakeAt  time.Time
	actions []Action

	beginning
	stopAsked  bool
	leftProven bool // its program was proven and healthy at that time
	exited     bool

	newest    *Settings
	quietAt   time.Time // the writes of a script have ended
	fallbacks Fallbacks
	unsaved   bool
	founder   bool // no instance knows good settings yet

	program   program
	sick      bool          // a program was unhealthy or has failed, and none was healthy since
	cause     string        // of that, or of a slow start
	startTook time.Duration // until the last program was healthy
	anyPassed bool          // one of the programs of this process was proven

	restart  restart
	turn     roster.Step // Restarting, Trying, Returning or none
	queued   roster.Step // Waiting, Held or none
	halt     *roster.Failure
	toldWait string
	excused  bool
	failures int             // of programs in a row
	crashes  int             // of earlier processes in a row
	deaths   int             // of earlier processes with the newest settings
	repeats  int             // of the same values, after a halt
	failure  *roster.Failure // of this instance with the newest settings
	doubted  bool            // the last good settings have failed right after them

	listing listing
	store   store
}

type programState int

const (
	absent programState = iota
	running
	leaving  // its first process has ended by itself
	stopping // it was told to end
	ended
)

// program is one run of the program.
type program struct {
	state    programState
	settings *Settings
	health
	lastCheck  error
	wasHealthy bool
	passed     bool // it has had enough good checks in a row
	result     string

	startedAt time.Time
	passedAt  time.Time
	sickAt    time.Time
}

// restart is the decision to start another program. It is zero while there is none.
type restart struct {
	settings *Settings
	notUntil time.Time
	// optional says that the old program works. It stays if a reason against the restart comes up.
	optional bool
}

// New returns an instance whose program has not started.
func New(cfg Config) *Instance {
	in := &Instance{cfg: cfg, newest: cfg.Newest}
	in.listing.listed = !cfg.Service
	return in
}

// Step takes an event, and returns what to do, in this order.
func (in *Instance) Step(now time.Time, e Event) []Action {
	if in.exited {
		return nil
	}
	in.now, in.wakeAt, in.actions = now, time.Time{}, nil

	e.happen(in)
	in.begin()
	if in.cfg.Follows && in.program.state != absent && !in.stopAsked {
		in.judge()
		in.considerChange()
	} else if !in.cfg.Follows {
		in.judgeStart()
	}
	in.steer()

	if in.unsaved && in.cfg.Follows {
		in.unsaved = false
		in.do(Save{in.fallbacks})
	}
	in.publish()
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

func (Tick) happen(*Instance) {}

func (StopAsked) happen(in *Instance) {
	in.leftProven = in.program.passed && in.program.healthy
	in.stopAsked, in.restart, in.turn, in.queued = true, restart{}, "", ""
}
