package survey

import (
	"cmp"
	"fmt"
	"slices"
)

// MissingReserve returns why the cluster tolerates fewer failures than its voters allow, or "". A
// voter that answers a read is not enough: the others need it for their next election, too.
func MissingReserve(visits []Visit) string {
	for _, v := range visits {
		r := v.Report
		if r == nil {
			return v.Endpoint + ": " + v.Outage()
		}
		if r.Learner {
			continue
		}
		if outage := v.Outage(); outage != "" {
			return r.Name + ": " + outage
		}
		isLearner := func(m Member) bool { return m.Learner }
		voters := slices.DeleteFunc(slices.Clone(r.Members), isLearner)
		for _, m := range voters {
			name := cmp.Or(m.Name, m.ID)
			if len(m.URLs) == 0 {
				return fmt.Sprintf("the voter %s has never started", name)
			}
			isCut := func(p Peer) bool { return p.ID == m.ID && !p.Active }
			if slices.ContainsFunc(r.Peers, isCut) {
				return fmt.Sprintf("%s has no connection to %s", r.Name, name)
			}
		}
		if r.IsLeader && r.Autopilot != nil && r.Autopilot.FailureTolerance < (len(voters)-1)/2 {
			return fmt.Sprintf("the leader %s does not know all voters to be healthy", r.Name)
		}
	}
	return ""
}
