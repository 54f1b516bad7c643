package survey

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// ErrJoiner comes before the reason of a member with --autopilot that has no cluster yet.
var ErrJoiner = errors.New("this member has no data, and waits")

// Autopilot is what a member knows of the cluster's reserves.
type Autopilot struct {
	Enabled          bool   `json:"enabled"`
	Zone             string `json:"zone,omitempty"`
	FailureTolerance int    `json:"failureTolerance"`
	Waits            []Wait `json:"waits,omitempty"`
	// Size is the number of voters in the charter, or 0.
	Size int `json:"size,omitempty"`
	// SilentSpares names those that have stopped asking this leader.
	SilentSpares []string `json:"silentSpares,omitempty"`
	// OutgrownList is set if its --initial-cluster could found a second cluster.
	OutgrownList bool `json:"outgrownList,omitempty"`
	// MayFound is set if its permission to found a cluster never ends.
	MayFound bool `json:"mayFound,omitempty"`
}

// Wait is a process without data, or a learner, that waits to become a voter.
type Wait struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Zone   string `json:"zone,omitempty"`
	Spare  bool   `json:"spare,omitempty"`
	Reason string `json:"reason"`
	Size   int    `json:"size,omitempty"` // up to which it fills the cluster

	Readiness *Readiness `json:"readiness,omitempty"` // nil if it is not known
}

// JoinerError returns ErrJoiner with its reason if a response comes from a joiner, or else nil.
func JoinerError(resp *http.Response) error {
	if resp.StatusCode != http.StatusServiceUnavailable {
		return nil
	}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10)) // a part is better than nothing
	if reason, ok := strings.CutPrefix(strings.TrimSpace(string(body)), ErrJoiner.Error()); ok {
		return fmt.Errorf("%w%s", ErrJoiner, reason)
	}
	return nil
}

// SpareHeader is on each response of a spare's client port. It has the ID of its cluster.
const SpareHeader = "X-Cairn-Spare-Of"

// Readiness is what a spare tells the leader of itself. Otherwise nobody would learn of a fault
// before the spare is needed. Its client port cannot show it, because a spare knows no users.
type Readiness struct {
	Certificates []Certificate `json:"certificates,omitempty"`
	Archive      *Archive      `json:"archive,omitempty"` // nil without --archive
	Protocol     int           `json:"protocol,omitempty"`
}
