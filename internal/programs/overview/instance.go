package overview

import (
	"cmp"
	"slices"
	"strings"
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

// Step is the part of an instance in a rollout. It is empty while the instance has none.
type Step string

// These are the steps.
const (
	Waiting Step = "waiting" // for its turn
	Held    Step = "held"    // the rollout has halted
	// TakesTurn says that it leaves the list, and stops its program.
	TakesTurn Step = "restarting"
	Trying    Step = "trying" // its program has the new settings, and its turn goes on
)

const causeVanished = "it was killed, or its machine has failed or is cut off"

// Instance is an instance of a service, or one that has ended within roster.Retention.
type Instance struct {
	Address string `json:"address"` // without a scheme
	// Listed says that callers find it. No state tells that: a key may outlast its program.
	Listed bool   `json:"listed"`
	Key    string `json:"key,omitempty"`  // by which it is listed
	Mark   string `json:"mark,omitempty"` // the key that drains it, if that exists
	State  State  `json:"state"`
	// Listing is nil unless the report comes from a page that has its key.
	Listing *Listing `json:"listing,omitempty"`
	// Drainable says that a member has seen its process watch its mark.
	Drainable bool `json:"drainable,omitzero"`
	// Reason is a constant for scripts, and Cause a text for people.
	Reason roster.Reason `json:"reason,omitempty"`
	Cause  string        `json:"cause,omitempty"`
	// Lost says that it should serve, and does not.
	Lost bool `json:"lost"`

	// The other fields come from its record.

	Machine string    `json:"machine,omitempty"`
	Since   time.Time `json:"since,omitzero"` // of the state; nobody knows it for Vanished
	// Settings is the revision of the last change in those that it runs, or 0. Wants is that of
	// newer ones, if it knows of any.
	Settings int64 `json:"settings_revision,omitzero"`
	Wants    int64 `json:"wanted_revision,omitzero"`
	Step     Step  `json:"step,omitempty"`

	record *roster.Entry // nil if it has none
}

// describe adds what the record says.
func (in *Instance) describe(e *roster.Entry, s roster.State) {
	in.record, in.Machine, in.Since = e, e.Machine, e.Since
	in.State, in.Cause = stateOf(e)
	in.Reason, in.Step = e.Reason, stepOf(e, s)
	in.Lost = in.Mark == "" && isLost(e) // a mark says that somebody works on it
	if in.State == Vanished {
		in.Reason = roster.Vanished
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
	case e.Vanished() && e.Phase == roster.Terminating:
		return Ended, "it was stopped, and has vanished before its program had ended"
	case e.Vanished():
		return Vanished, causeVanished
	}

	switch e.Phase {
	case roster.Pending, roster.Starting:
		return Starting, e.Cause
	case roster.Serving:
		if e.Drained {
			return Drained, ""
		}
		return Healthy, e.Cause
	case roster.Unhealthy, roster.Down:
		return Unhealthy, e.Cause
	case roster.Restarting:
		return Restarting, e.Cause
	case roster.Terminating:
		return Stopping, ""
	case roster.Ended:
		return Ended, e.Cause
	}
	return Unknown, "its record has the state " + string(e.Phase)
}

func stepOf(e *roster.Entry, s roster.State) Step {
	if !e.Follows() || e.Runs == nil {
		return ""
	}
	inTurn := e.Rollout == s.ID && s.Turn.IsHeldBy(e.Process, e.Turn)
	outdated := e.Runs.Revision < e.Wants.Revision
	switch {
	case inTurn && outdated:
		return TakesTurn
	case inTurn:
		return Trying
	case outdated && s.Halt != nil:
		return Held
	case outdated:
		return Waiting
	}
	return ""
}

func isLost(e *roster.Entry) bool {
	switch {
	case e.Unreadable != nil: // unknown is not lost
		return false
	case e.Phase == roster.Terminating, e.Phase == roster.Serving && e.Drained:
		return false // a person has taken it out
	case e.Phase == roster.Ended:
		return !e.WasStopped()
	}
	return e.Vanished() || e.Reason != ""
}

// setRevisions gives equal settings one revision. Only an instance that has watched a deletion
// knows that it was their last change.
func setRevisions(instances []Instance) {
	idOf := func(s *roster.Stamp) string {
		var id strings.Builder
		for _, l := range s.Layers {
			id.WriteString(l.Prefix + "\x00" + l.ID + "\x00")
		}
		return id.String()
	}
	changes := map[string]int64{}
	for _, in := range instances {
		if e := in.record; e != nil && e.Runs != nil {
			changes[idOf(e.Runs)] = max(changes[idOf(e.Runs)], e.Runs.Change)
		}
	}
	for i, in := range instances {
		if e := in.record; e != nil && e.Runs != nil && len(e.Runs.Layers) > 0 {
			instances[i].Settings = changes[idOf(e.Runs)]
			if e.Follows() && !e.Wants.Same(e.Runs) {
				instances[i].Wants = e.Wants.Change
			}
		}
	}
}

// withoutReplaced follows a container that comes back with another address after each crash: the
// next new record is its successor. If that has crashed too, only the last crash stays in the list.
// If it has served, the instance is not lost any more.
//
// One that has vanished stays lost. No key tells when it did, so each start would excuse it.
func withoutReplaced(instances []Instance) []Instance {
	var crashed, arrivals []*Instance
	for i := range instances {
		switch in := &instances[i]; {
		case in.record == nil, in.State == Starting, in.State == Unknown,
			in.State == Healthy && !in.record.Ready:
			// It has shown nothing yet.
		case in.Lost && in.State == Ended:
			crashed, arrivals = append(crashed, in), append(arrivals, in)
		default:
			arrivals = append(arrivals, in)
		}
	}
	slices.SortStableFunc(crashed, func(a, b *Instance) int {
		return cmp.Compare(a.record.Modified, b.record.Modified)
	})
	slices.SortStableFunc(arrivals, func(a, b *Instance) int {
		return cmp.Compare(a.record.Created, b.record.Created)
	})

	repeated := map[string]bool{}
	for _, next := range arrivals {
		if len(crashed) > 0 && next.record.Created > crashed[0].record.Modified {
			repeated[crashed[0].Address] = next.State == Ended && next.Lost && !crashed[0].Listed
			crashed[0].Lost, crashed = false, crashed[1:]
		}
	}
	return slices.DeleteFunc(instances, func(in Instance) bool { return repeated[in.Address] })
}
