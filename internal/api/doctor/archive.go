package doctor

import (
	"cmp"
	"fmt"
	"slices"
)

// archiveLimit is the delay, in seconds, from which on the archive is late.
const archiveLimit = 60

// Archive tells how well the archive works. It is empty on a member that does not lead.
type Archive struct {
	Delay     float64 `json:"delaySeconds"`
	LastError string  `json:"lastError,omitempty"`
	Shared    string  `json:"shared,omitempty"` // a timeline that grows too, or that was promoted
}

func (j *judge) archive() {
	if !slices.ContainsFunc(j.reports, func(r *Report) bool { return r.Archive != nil }) {
		return
	}
	for _, r := range j.reports {
		a := r.Archive
		switch {
		case a == nil && r.IsLeader:
			j.add(Finding{
				Code:   "archive-late",
				Member: r.Member,
				What:   "leads without --archive, so nobody writes the archive",
				Advice: "give all members the same --archive, or let a member with it lead",
			})
		case a == nil:
		// An error counts at once: whoever has just named a wrong bucket should not wait a minute.
		case a.Delay >= archiveLimit || a.LastError != "":
			seconds := fmt.Sprint(int(a.Delay))
			reason := cmp.Or(a.LastError, "an upload has not finished yet")
			j.add(Finding{
				Code:   "archive-late",
				Severe: a.Delay >= archiveLimit,
				Member: r.Member,
				What:   fmt.Sprintf("the archive is %s s behind: %s", seconds, reason),
				Advice: "check the store and its credentials; the leader catches up by itself",
				Values: values{"seconds": seconds, "error": reason},
			})
		}
		if a != nil && a.Shared != "" {
			j.add(Finding{
				Code: "archive-shared",
				What: "another cluster writes to the archive, or a standby was promoted: " +
					"see the timeline " + a.Shared,
				Advice: "make sure that clients use only one of the clusters, and give each its " +
					"own --archive",
				Values: values{"timeline": a.Shared},
			})
		}
	}
}
