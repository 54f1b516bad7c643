// Package roster has the records in which the instances of "cairn run --service" say what they run
// and how they are, and what follows from all records of a service. docs/format/instances.md has
// the format. No record has the value of a setting, or a hash of one.
package roster

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
)

const (
	version = 1
	// Retention is the TTL of a record. So it stays for that long after its process has ended.
	Retention = time.Hour
)

// State says how the program of an instance is.
type State string

// These are the states. An instance that dies cannot say so: see Entry.Gone.
const (
	Starting  State = "starting"
	Healthy   State = "healthy"
	Drained   State = "drained" // and healthy
	Unhealthy State = "unhealthy"
	Stopping  State = "stopping"
	Ended     State = "ended"
)

// These are the causes of an instance that has ended. Readers tell a crash by them.
const (
	CauseStopped = "it was stopped"          // it was told to end
	CauseEnded   = "the program has ended: " // by itself. CleanExit follows, or its failure
	CleanExit    = "exit status 0"
)

// Step is the part of an instance in a rollout. It is empty while the instance has none.
type Step string

// These are the steps. The last three hold the turn, unless the instance is excused.
const (
	Waiting    Step = "waiting"    // for its turn
	Held       Step = "held"       // the rollout has halted
	Restarting Step = "restarting" // it leaves the list, and stops its program
	Trying     Step = "trying"     // the program has new settings, and is not proven yet
	Returning  Step = "returning"  // the same, with the last good settings
)

// Record is what an instance says about itself. Nobody changes what its pointers lead to, so ==
// tells its writer whether it has changed.
type Record struct {
	Version int    `json:"version"`
	Machine string `json:"machine"`
	// Process is random, and Serial counts its writes. So it notices an older copy of its record.
	Process string `json:"process"`
	Serial  int64  `json:"serial"`

	State State     `json:"state"`
	Cause string    `json:"cause,omitzero"` // of Unhealthy and Ended, and of a slow start
	Since time.Time `json:"since"`          // the last change of State or Step, by its own clock
	// StartSeconds is how long its program has last taken to become healthy.
	StartSeconds int `json:"start_seconds,omitzero"`
	// Crashes counts the earlier processes in a row that have ended without a stop, until a program
	// has been healthy for a minute.
	Crashes int `json:"crashes,omitzero"`

	Runs  *Stamp `json:"runs,omitzero"`  // nil without settings
	Wants *Stamp `json:"wants,omitzero"` // the newest settings; nil if it does not follow them
	Good  *Stamp `json:"good,omitzero"`  // the last settings that have outlasted their probation

	Step Step `json:"step,omitzero"`
	// Probation says that a failure of the instance counts against the settings that it runs.
	Probation bool `json:"probation,omitzero"`
	// Excused says that it did not serve before it took them, and so holds nobody up.
	Excused bool     `json:"excused,omitzero"`
	Deaths  int      `json:"deaths,omitzero"`  // of earlier processes that tried Wants
	Failure *Failure `json:"failure,omitzero"` // its own one with Wants
	Halt    *Failure `json:"halt,omitzero"`    // the one that holds it, which so outlasts its record
}

// FailureKind says how settings have failed.
type FailureKind string

// These are the kinds.
const (
	Failed  FailureKind = "failed"  // the program has exited, or was not healthy
	Refused FailureKind = "refused" // no program could start with them, so none was stopped
	Gone    FailureKind = "gone"    // the instance has vanished with them. It may come back
)

// Failure says which settings have failed, where and why.
type Failure struct {
	Kind     FailureKind `json:"kind"`
	Settings *Stamp      `json:"settings"`
	Changed  []string    `json:"changed"`  // the prefixes that differ from the last good settings
	Instance string      `json:"instance"` // its address
	Machine  string      `json:"machine"`
	Cause    string      `json:"cause"`
	Excused  bool        `json:"excused,omitzero"` // it halts no other instance
}

func (f *Failure) Error() string {
	return words.Shown(fmt.Sprintf("the settings of revision %d have failed at %s on %s: %s",
		f.Settings.Revision, f.Instance, f.Machine, f.Cause))
}

// Concerns reports whether other settings would fail in the same way: they have all that has
// changed, and nothing has been corrected since. So the failure of a canary's own keys stops nobody
// else, and that of shared keys stops also the instances that have further prefixes.
func (f *Failure) Concerns(other *Stamp) bool {
	for _, failed := range f.Settings.Layers {
		if id := other.ID(failed.Prefix); id != "" && id != failed.ID {
			return false
		}
	}
	for _, prefix := range f.Changed {
		if other.ID(prefix) == "" {
			return false
		}
	}
	return true
}

// Encode returns the value of the record's key.
func (r Record) Encode() string {
	r.Version = version
	r.Since = r.Since.UTC().Truncate(time.Millisecond)
	value, _ := json.Marshal(r) // it has only texts, numbers and a time of the clock
	return string(value)
}

// Decode reads the value of a record's key.
func Decode(value []byte) (Record, error) {
	var r Record
	err := json.Unmarshal(value, &r)
	switch {
	case r.Version > version: // before err: its fields may have other types
		return Record{}, fmt.Errorf("it has the version %d: upgrade this program", r.Version)
	case err != nil, r.Version != version, r.State == "":
		return Record{}, errors.New("it is no record of an instance")
	case r.Failure.incomplete(), r.Halt.incomplete():
		return Record{}, errors.New("it has a failure without settings")
	}
	return r, nil
}

func (f *Failure) incomplete() bool {
	return f != nil && (f.Settings == nil || len(f.Changed) == 0)
}
