// Package jobrecord has the record by which "cairn lock --once-per" starts a command at most once
// in each period. docs/format/last-run.md describes it.
package jobrecord

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/wire/keylayout"
)

// Suffix makes the key of the record from the name of a lock. The key is not below NAME/, where
// etcd's lock would take it for a holder. It has no lease, so cairn's locks of shorter names ignore
// it, too.
const Suffix = keylayout.JobSuffix

const version = 1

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
	Machine string    `json:"machine"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"`
	// Result is not stored while the command runs. A reader then sets Running or Unknown.
	Result string `json:"result,omitempty"`
	// Holder is the runner's key in the lock.
	Holder string `json:"holder"`
}

// ErrUnreadable means that the key of a record has another value.
var ErrUnreadable = errors.New("is no record of a run that this release can read")

// Parse reads the value of a record's key.
func Parse(key string, value []byte) (*Record, error) {
	var r Record
	if json.Unmarshal(value, &r) != nil || r.Version != version || r.Started.IsZero() ||
		!strings.HasPrefix(r.Holder, strings.TrimSuffix(key, Suffix)+"/") {
		return nil, fmt.Errorf("the key %s %w: upgrade cairn, or give the lock another name",
			words.Shown(key), ErrUnreadable)
	}
	return &r, nil
}

// Encode returns the value of the record's key.
func (r Record) Encode() string {
	r.Version = version
	r.Started, r.Ended = r.Started.UTC(), r.Ended.UTC()
	value, _ := json.Marshal(r) // it fails only for a year beyond 9999
	return string(value)
}
