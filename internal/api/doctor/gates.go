package doctor

import (
	"fmt"
)

// The gates that a member passes before it serves clients, in their order.
const (
	GateQuorum  = "quorum"
	GateArchive = "archive"
	GateUsers   = "users"
)

// Gate is the first condition for serving clients that a member does not meet yet.
type Gate struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// holdsBack reports whether the member waits although it has had a quorum. The findings about the
// network explain a missing quorum better than the member can.
func (g Gate) holdsBack() bool { return g.Name != "" && g.Name != GateQuorum }

func (j *judge) gates() {
	for _, r := range j.reports {
		if !r.Gate.holdsBack() || r.Archive.Replaced() { // the promotion has its own finding
			continue
		}
		j.add(Finding{
			Code:   "gate-closed",
			Severe: true,
			Member: r.Member,
			What: fmt.Sprintf("serves no clients, because the gate %s is closed: %s", r.Gate.Name,
				r.Gate.Reason),
			Advice: "remove the cause; the member checks again each second",
			Values: values{"gate": r.Gate.Name, "reason": r.Gate.Reason},
		})
	}
}
