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
	// Over is set if the cluster has run on, and the rivals have stopped. 0.6.0 does not send it.
	Over bool `json:"over,omitempty"`
}

// Replaced reports whether standbys have taken over while the cluster was down. a may be nil.
func (a *Archive) Replaced() bool { return a.hasRival() && !a.Promotion.Outlived }

func (a *Archive) hasRival() bool { return a != nil && a.Promotion != nil && !a.Promotion.Over }

// PromotionAdvice names both ways out of a Promotion. Its commands are part of the text, because
// they are wrong after a real failover, and a line of its own would be pasted.
func (a *Archive) PromotionAdvice() string {
	if a.Promotion.Outlived {
		return "stop one of the two clusters, and keep its data. After a rehearsal, that is the " +
			"cluster of the standbys, and this finding ends by itself within 3 minutes"
	}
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
		if !a.hasRival() {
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
