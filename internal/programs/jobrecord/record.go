// Package jobrecord has the record by which "cairn lock --once-per" starts a command at most once
// in each period. docs/format/last-run.md describes it.
package jobrecord

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// Suffix makes the key of the record from the name of a lock. The key is not below NAME/, where
// etcd's lock would take it for a holder. It has no lease, so cairn's locks of shorter names ignore
// it, too.
const Suffix = keylayout.JobSuffix

const (
	// version is the one that a reader must know. A machine that does not know it runs no job.
	version = 1
	// minor counts the additions that an earlier reader can ignore.
	minor = 2
)

// The results of a run, beside the failures of its command.
const (
	OK      = "ok"
	Stopped = "stopped" // the command has exited with 0 after a signal, so its work may be undone
	Running = "running"
	Unknown = "unknown" // the runner has lost the lock, and has stored no result
)

// Record is the last run under a lock. Its times are those of the runner's clock.
type Record struct {
	Version int       `json:"version"`
	Minor   int       `json:"minor,omitzero"`
	Machine string    `json:"machine"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"`
	// Result is not stored while the command runs. A reader then sets Running or Unknown.
	Result string `json:"result,omitempty"`
	// Holder is the runner's key in the lock.
	Holder string `json:"holder"`

	// The next fields come with the minor version 1. A runner that does not know them drops them.

	PeriodSeconds float64 `json:"period_seconds,omitzero"`
	// LastOK is the last of the earlier runs that has succeeded.
	LastOK Span `json:"last_ok,omitzero"`
	// Failures counts the earlier runs in a row that have failed. LastFailure is the newest result.
	Failures    int    `json:"failures,omitzero"`
	LastFailure string `json:"last_failure,omitzero"`
	// Pauses are recent times between two starts that were longer than the period. They tell the
	// nights and weekends of the schedule.
	Pauses []Span `json:"pauses,omitempty"`

	// These come with the minor version 2. The runner stores what follows from its schedule, so
	// that a reader needs neither the zone nor the rules of cron.

	// Schedule has the fields of a crontab line. Then there is no PeriodSeconds.
	Schedule string `json:"schedule,omitzero"`
	// Zone is the name of the zone of a crontab line or of whole days, if the runner knows it.
	Zone     string `json:"zone,omitzero"`
	InPeriod Span   `json:"period,omitzero"` // that this run has used up
	// NextBy is the end of the last period in which the next run may start.
	NextBy time.Time `json:"next_by,omitzero"`
}

// Span is a stretch of time.
type Span struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Length returns the time from From to To.
func (s Span) Length() time.Duration { return s.To.Sub(s.From) }

func (s Span) has(t time.Time) bool { return !t.Before(s.From) && t.Before(s.To) }

// ErrUnreadable means that the key of a record has another value.
var ErrUnreadable = errors.New("is no record of a run that this release can read")

// Parse reads the value of a record's key.
func Parse(key string, value []byte) (*Record, error) {
	var r Record
	if json.Unmarshal(value, &r) != nil || r.Version != version || !r.isInBounds() ||
		!strings.HasPrefix(r.Holder, strings.TrimSuffix(key, Suffix)+"/") {
		return nil, fmt.Errorf("the key %s %w: upgrade cairn, or give the lock another name",
			words.Shown(key), ErrUnreadable)
	}
	return &r, nil
}

// isInBounds makes sure that the record can be written again, and its times be shown.
func (r *Record) isInBounds() bool {
	times := []time.Time{r.Started, r.Ended, r.LastOK.From, r.LastOK.To, r.InPeriod.From,
		r.InPeriod.To, r.NextBy}
	for _, p := range r.Pauses {
		times = append(times, p.From, p.To)
	}
	const lastYear = 9000 // leaves room for a period
	isOutside := func(t time.Time) bool {
		_, err := t.MarshalJSON() // Go reads the zone +24:00, but does not write it
		return err != nil || t.Before(time.Time{}) || t.Year() > lastYear
	}
	return !r.Started.IsZero() && !slices.ContainsFunc(times, isOutside)
}

// Encode returns the value of the record's key.
func (r Record) Encode() string {
	r.Version = version
	r.Started, r.Ended = r.Started.UTC(), r.Ended.UTC()
	value, _ := json.Marshal(r) // it fails only for a year beyond 9999
	return string(value)
}

// ResultIf returns the result, also of a run that has stored none. isHeld says whether the key in
// Holder exists.
func (r *Record) ResultIf(isHeld bool) string {
	switch {
	case r.Result != "":
		return r.Result
	case isHeld:
		return Running
	}
	return Unknown
}
