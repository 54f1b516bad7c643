package roster

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

const (
	stateVersion = 1
	// StateRetention is the TTL of a State. Each instance renews it.
	StateRetention = 24 * time.Hour
)

// State is the rollout of a service. Instances change it by compare-and-swap. Nobody changes what
// its pointers lead to, so == tells whether it has changed.
type State struct {
	Version int `json:"version"`
	// ID is new at the first start and after a restore. Revisions of another ID mean nothing.
	ID      string `json:"id"`
	Cluster uint64 `json:"cluster,string"`
	History string `json:"history,omitzero"`

	// Stable is the revision whose settings are final. While it is 0, each instance has its local
	// copy instead.
	Stable int64 `json:"stable"`
	Target int64 `json:"target"` // the revision that is being rolled out
	Turn   *Turn `json:"turn,omitzero"`
	Halt   *Halt `json:"halt,omitzero"`

	// RetriedAt is the revision of the last retry. It confirms the losses before it.
	RetriedAt int64 `json:"retried_at,omitzero"`
	Retries   int   `json:"retries,omitzero"` // after a slow start; each doubles its time
}

// TurnKind says what the holders of a turn have to show.
type TurnKind string

// These are the kinds.
const (
	Single TurnKind = "single" // one instance that serves proves the target
	Wave   TurnKind = "wave"   // several take a target that is proven
	Try    TurnKind = "try"    // one that does not serve tries it. Its failure halts nothing
)

// Turn says who may restart now.
type Turn struct {
	Number  int64    `json:"number"` // a revision; no two turns of a State have the same
	Kind    TurnKind `json:"kind"`
	Target  int64    `json:"target"`  // when the turn began
	Holders []string `json:"holders"` // processes, sorted
}

// IsHeldBy reports whether a process has got the turn, and has not ended it. t may be nil.
func (t *Turn) IsHeldBy(process string, lastEnded int64) bool {
	if t == nil || t.Number == lastEnded {
		return false
	}
	_, found := slices.BinarySearch(t.Holders, process)
	return found
}

// Halt says why no instance gets a turn. Only a person ends it.
type Halt struct {
	Reason   Reason   `json:"reason"`
	Cause    string   `json:"cause"`
	Revision int64    `json:"revision"`          // of the change
	Prefixes []string `json:"prefixes,omitzero"` // of the settings
	Instance string   `json:"instance"`          // its address
	Machine  string   `json:"machine"`
	// NoTries keeps the target also from instances that are down. It may kill machines, or come
	// from a backup.
	NoTries bool `json:"no_tries,omitzero"`
}

// Error is safe for a terminal.
func (h *Halt) Error() string {
	where := h.Instance + " on " + h.Machine
	switch h.Reason {
	case Restored, Unreadable:
		return words.Shown(h.Cause)
	case KeysLost:
		return words.Shown(where + " keeps its settings: " + h.Cause)
	}
	return words.Shown(fmt.Sprintf("the settings of revision %d have failed at %s: %s",
		h.Revision, where, h.Cause))
}

// IsFromBackup reports whether the state was written in another history than that of a read.
func (s State) IsFromBackup(read follow.Position) bool {
	return follow.Position{Cluster: s.Cluster, History: s.History, Revision: s.Target}.IsGone(read)
}

// Founded returns the first state of a service. author differs from that of each other one.
func Founded(author string, at follow.Position) State {
	return State{ID: fmt.Sprint(author, ".", at.Revision), Cluster: at.Cluster, History: at.History,
		Target: at.Revision}
}

// AfterRestore returns the state that replaces one from a backup, whose Stable is old, too.
func AfterRestore(author string, at follow.Position) State {
	s := Founded(author, at)
	s.Halt = &Halt{Reason: Restored, Revision: at.Revision, NoTries: true,
		Cause: "the cluster was restored, so each instance keeps its settings"}
	return s
}

// Raised returns the state after a change of the settings, which ends a halt.
func (s State) Raised(revision int64) State {
	s.Target, s.Halt, s.Retries = revision, nil, 0
	return s
}

// Encode returns the value of the state's key.
func (s State) Encode() string {
	s.Version = stateVersion
	value, _ := json.Marshal(s) // it has only texts and numbers
	return string(value)
}

// DecodeState reads the value of the state's key.
func DecodeState(value []byte) (State, error) {
	var s State
	err := json.Unmarshal(value, &s)
	switch {
	case s.Version > stateVersion: // before err: its fields may have other types
		return State{}, errLater(s.Version)
	case err != nil, s.Version != stateVersion, s.ID == "", s.Stable < 0, s.Stable > s.Target:
		return State{}, errors.New("it is no state of a rollout")
	}
	return s, nil
}
