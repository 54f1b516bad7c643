package doctor

import (
	"fmt"
)

func (j *judge) gates() {
	for _, r := range j.reports {
		if !r.Gate.HoldsBack() || r.Archive.Replaced() { // the promotion has its own finding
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
