package doctor

import (
	"fmt"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// Promotion says that standbys have taken the place of the member's cluster.
type Promotion struct {
	Timeline string   `json:"timeline"`           // that the promotion has ended
	Rivals   []string `json:"rivals"`             // the timelines to retire, to keep this cluster
	Outlived bool     `json:"outlived,omitempty"` // the cluster has run on, so no member waits
}

// PromotionAdvice names both ways out of a Promotion. Its commands are part of the text, because
// they are wrong after a real failover, and a line of its own would be pasted.
func (a *Archive) PromotionAdvice() string {
	var commands []string
	for _, name := range a.Promotion.Rivals {
		commands = append(commands, fmt.Sprintf("cairn archive retire %s --archive-key-file %s",
			words.ShellWord(strings.TrimRight(a.URL, "/")+"/"+name), words.ShellWord(a.KeyFile)))
	}
	return "after a failover, stop this cluster, and keep its data. To go on with this cluster " +
		"and without the writes of the standbys, stop those, or two clusters take writes. " +
		"Then run: " + strings.Join(commands, " && ")
}

// promotion adds one finding for all members, and reports whether there is one.
func (j *judge) promotion() bool {
	for _, r := range j.reports {
		a := r.Archive
		if a == nil || a.Promotion == nil {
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
