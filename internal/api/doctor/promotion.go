package doctor

import (
	"fmt"
)

// promotion adds one finding for all members, and reports whether there is one.
func (j *judge) promotion() bool {
	for _, r := range j.reports {
		a := r.Archive
		if !a.HasRival() {
			continue
		}
		effect := "members of this cluster wait after their start"
		if a.Promotion.Outlived {
			effect = "two clusters may take writes"
		}
		j.add(Finding{
			Code:   "archive-shared",
			Severe: true,
			What: fmt.Sprintf("a standby was promoted, so %s: see the timeline %s", effect,
				a.Promotion.Timeline),
			Advice: a.PromotionAdvice(),
			Values: values{"timeline": a.Promotion.Timeline},
		})
		return true
	}
	return false
}
