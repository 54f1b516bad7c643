// Package taskstate has the records that workers keep beside the tasks of a queue, and says what
// follows from them for a task. It is pure. The queue NAME has these keys:
//
//	NAME/ID                     a task
//	NAME.taken/ID               its claim, with a lease: a Record, or BackoffClaim
//	NAME.taken/attempts/ID      the number of its attempts
//	NAME.taken/failures/ID      its last failure: a Record
//	NAME.failed/ID              a task that is set aside
//	NAME.taken/set-aside/ID     its last failure: a Record
//	NAME.taken/paused/00...0    the pause of the queue: a Record
//	keylayout.MarkKey(NAME)     declares the queue
//
// A task that cairn 0.10.0 has stored has no Record. testdata has the records that each later
// release must read.
package taskstate

import (
	"encoding/json"
	"strings"
	"time"
)

const (
	version = 1
	// maxText bounds the bytes of each text in a record.
	maxText = 200
)

// BackoffClaim is the value of a claim during the pause after a failure.
const BackoffClaim = "paused"

// Record is the value of a claim, of a failure, and of the pause of a queue. It is only for people:
// no worker decides by it.
type Record struct {
	Worker  string    `json:"worker,omitempty"` // the host name
	Time    time.Time `json:"time,omitzero"`
	Attempt int       `json:"attempt,omitempty"` // that has failed
	Cause   string    `json:"cause,omitempty"`
}

type versioned struct {
	Version int `json:"version"`
	Record
}

// Encode returns the value of the record.
func (r Record) Encode() string {
	r.Time = r.Time.UTC().Truncate(time.Second)
	value, _ := json.Marshal(versioned{version, r.bounded()}) // bounded leaves nothing that fails
	return string(value)
}

// Decode returns an empty record for a value that has none, or one of another version.
func Decode(value []byte) Record {
	var v versioned
	if len(value) == 0 || json.Unmarshal(value, &v) != nil || v.Version != version {
		return Record{}
	}
	return v.bounded()
}

func (r Record) bounded() Record {
	cut := func(text string) string {
		return strings.ToValidUTF8(text[:min(len(text), maxText)], "")
	}
	r.Worker, r.Cause = cut(r.Worker), cut(r.Cause)
	// Go reads the zone +24:00, but does not write it.
	if _, err := r.Time.MarshalJSON(); err != nil {
		r.Time = time.Time{}
	}
	return r
}
