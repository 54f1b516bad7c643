package overview

import (
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// State says how an instance is. The values are stable: metrics and JSON have them.
type State string

// These are the states. All but Registered come from the record of "cairn run".
const (
	Starting   State = "starting"
	Healthy    State = "healthy"
	Unhealthy  State = "unhealthy"
	Drained    State = "drained"
	Restarting State = "restarting" // for new settings, or back to the old ones
	Stopping   State = "stopping"
	Ended      State = "ended"    // the cause says how
	Vanished   State = "vanished" // it was killed, or its machine has failed or is cut off
	// Registered is an instance without a record, such as one of the Go client or of a framework.
	// Its keys do not tell a crash from a stop, so it leaves the view when it ends.
	Registered State = "registered"
	Unknown    State = "unknown" // this release cannot read its record
)

// States returns all states.
func States() []State {
	return []State{Starting, Healthy, Unhealthy, Drained, Restarting, Stopping, Ended, Vanished,
		Registered, Unknown}
}

const causeVanished = "it was killed, or its machine has failed or is cut off"

// Instance is an instance of a service, or one that has ended within roster.Retention.
type Instance struct {
	Address string `json:"address"` // without a scheme
	// Listed says that callers find it. No state tells that: a key may outlast its program.
	Listed bool   `json:"listed"`
	Key    string `json:"key,omitempty"`  // by which it is listed
	Mark   string `json:"mark,omitempty"` // the key that drains it, if that exists
	State  State  `json:"state"`
	Cause  string `json:"cause,omitempty"`
	// Lost says that it should serve, and does not.
	Lost bool `json:"lost"`

	// The other fields come from its record.

	Machine string    `json:"machine,omitempty"`
	Since   time.Time `json:"since,omitzero"` // of the state; nobody knows it for Vanished
	// Settings is the revision of those that it runs, or 0. Equal settings have one revision in the
	// whole service. Wants is that of newer ones, if it knows of any.
	Settings int64       `json:"settings_revision,omitzero"`
	Wants    int64       `json:"wanted_revision,omitzero"`
	Step     roster.Step `json:"step,omitempty"` // its part in a rollout
}

// describe adds what the record says.
func (in *Instance) describe(e *roster.Entry) {
	in.Machine, in.Since = e.Machine, e.Since
	in.State, in.Cause = stateOf(e)
	in.Lost = in.Mark == "" && isLost(e) // a mark says that somebody works on it
	if e.Live() {
		in.Step = e.Step
	}
	// Go reads the zone +24:00, but does not write it. One record would end the JSON of all.
	if _, err := in.Since.MarshalJSON(); err != nil || in.State == Vanished {
		in.Since = time.Time{}
	}
}

func stateOf(e *roster.Entry) (_ State, cause string) {
	switch {
	case e.Unreadable != nil:
		return Unknown, "its record cannot be read, because " + e.Unreadable.Error()
	case e.Gone() && e.State == roster.Stopping:
		return Ended, "it was stopped, and has vanished before its program had ended"
	case e.Gone():
		return Vanished, causeVanished
	}

	switch e.State {
	case roster.Starting, roster.Healthy, roster.Drained:
		if e.Step == roster.Restarting {
			return Restarting, ""
		}
		return State(e.State), e.Cause
	case roster.Unhealthy, roster.Stopping, roster.Ended:
		return State(e.State), e.Cause
	}
	return Unknown, "its record has the state " + string(e.State)
}

func isLost(e *roster.Entry) bool {
	switch {
	case e.Unreadable != nil: // unknown is not lost
		return false
	case e.State == roster.Stopping, e.State == roster.Drained: // a person has taken it out
		return false
	case e.State == roster.Ended: // a program may also be told directly, as by "nginx -s quit"
		return e.Cause != roster.CauseStopped && e.Cause != roster.CauseEnded+roster.CleanExit
	case e.Gone(), e.State == roster.Unhealthy:
		return true
	}
	// A program that crashes again and again is starting for most of the time. Any other start
	// ends as healthy or as unhealthy.
	return e.State == roster.Starting && e.Crashes > 0 && e.Step == ""
}
