// Package roster has what the instances of "cairn run --service" store: a record for each instance,
// and one State for the rollout of their service. Roster.Observe says what follows from them, for
// the instances and for the report alike. docs/format/instances.md has the formats. Nothing here
// has the value of a setting, or a hash of one.
package roster

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const (
	recordVersion = 2
	// Retention is the TTL of a record. So it stays for that long after its process has ended.
	Retention = time.Hour
)

// Phase is where an instance is in its life.
type Phase string

// These are the phases. An instance that dies cannot say so: see Entry.Vanished.
const (
	Pending     Phase = "pending"     // no program runs, and the next one has no settings yet
	Starting    Phase = "starting"    // the program has not passed its checks yet
	Serving     Phase = "serving"     // it passes them. The instance may be drained
	Unhealthy   Phase = "unhealthy"   // it has served, and now fails them
	Down        Phase = "down"        // its start has failed, or it has stayed unhealthy
	Restarting  Phase = "restarting"  // it leaves the list, and stops, to take other settings
	Terminating Phase = "terminating" // the same, because the user has stopped the instance
	Ended       Phase = "ended"
)

// Reason says why an instance does not serve, or why a rollout has halted. Programs decide by it.
// The cause beside it is only for people.
type Reason string

// These are the reasons.
const (
	Stopped      Reason = "stopped"       // the user has stopped the instance
	Completed    Reason = "completed"     // the program has exited with 0
	Crashed      Reason = "crashed"       // it has ended in another way
	StartFailed  Reason = "start_failed"  // it could not be started
	ChecksFailed Reason = "checks_failed" // it has turned unhealthy
	StartTimeout Reason = "start_timeout" // it was not healthy in time
	Vanished     Reason = "vanished"      // the process has ended without a word, or is cut off
	Refused      Reason = "refused"       // no program can start with the settings
	KeysLost     Reason = "keys_lost"     // the cluster has lost settings
	Restored     Reason = "restored"      // the state comes from a backup
	Unreadable   Reason = "unreadable"    // this release cannot read the state
)

// Record is what an instance says about itself. Nobody changes what its pointers lead to, so ==
// tells its writer whether it has changed.
type Record struct {
	Version int    `json:"version"`
	Machine string `json:"machine"`
	// Process is random, and Serial counts its writes. So it notices an older copy of its record.
	Process string `json:"process"`
	Serial  int64  `json:"serial"`

	Phase Phase     `json:"phase"`
	Since time.Time `json:"since"` // the last change of Phase, by its own clock
	// Reason is that of its last failure until it is ready again, or that of its end.
	Reason  Reason `json:"reason,omitzero"`
	Cause   string `json:"cause,omitzero"`
	Drained bool   `json:"drained,omitzero"`
	// Ready says that the program has passed four checks in a row.
	Ready bool `json:"ready,omitzero"`
	// StartSeconds is how long its program has last taken to become healthy.
	StartSeconds int    `json:"start_seconds,omitzero"`
	Runs         *Stamp `json:"runs,omitzero"` // nil without settings

	// Only an instance with --watch has the other fields.

	Rollout string `json:"rollout,omitzero"` // the State.ID to which its revisions refer
	// Wants has its settings at the target, or at a newer change that it has seen.
	Wants   *Stamp   `json:"wants,omitzero"`
	Ahead   bool     `json:"ahead,omitzero"`    // it runs newer settings than the stable ones
	Proven  bool     `json:"proven,omitzero"`   // its program has passed a turn of its own
	AsksTry bool     `json:"asks_try,omitzero"` // it does not serve, and wants to try the target
	Turn    int64    `json:"turn,omitzero"`     // the number of the last turn that it has ended
	Failure *Failure `json:"failure,omitzero"`  // that halts the rollout
}

// Failure says why an instance cannot run the settings of a revision.
type Failure struct {
	Settings *Stamp `json:"settings"`
	Reason   Reason `json:"reason"`
	Cause    string `json:"cause"` // it may name a key, but has no value
}

// WasStopped reports whether a person has ended the instance, or is ending it. A program may also
// be told directly, as by "nginx -s quit".
func (r *Record) WasStopped() bool {
	ended := r.Phase == Ended && (r.Reason == Stopped || r.Reason == Completed)
	return ended || r.Phase == Terminating
}

// Encode returns the value of the record's key.
func (r Record) Encode() string {
	r.Version = recordVersion
	r.Since = r.Since.UTC().Truncate(time.Millisecond)
	value, _ := json.Marshal(r) // it has only texts, numbers and a time of the clock
	return string(value)
}

// Decode reads the value of a record's key.
func Decode(value []byte) (Record, error) {
	var r Record
	err := json.Unmarshal(value, &r)
	switch {
	case r.Version > recordVersion: // before err: its fields may have other types
		return Record{}, errLater(r.Version)
	case r.Version == 1:
		r, err = decodeFirstVersion(value)
	}
	if err != nil || r.Version < 1 || r.Phase == "" ||
		(r.Failure != nil && r.Failure.Settings == nil) {
		return Record{}, errors.New("it is no record of an instance")
	}
	return r, nil
}

func errLater(version int) error {
	return fmt.Errorf("it has the version %d: upgrade this program", version)
}
