package survey

import (
	"fmt"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// Archive tells how well the archive works. Only a leader fills in the first three fields.
type Archive struct {
	Delay     float64 `json:"delaySeconds"`
	LastError string  `json:"lastError,omitempty"`
	Shared    string  `json:"shared,omitempty"` // a timeline that grows too, or that was promoted

	URL     string   `json:"url,omitempty"`
	KeyFile string   `json:"keyFile,omitempty"`
	Keys    []string `json:"keys,omitempty"` // fingerprints; the first key encrypts
	// Timelines has the time in the newest object of those that the member writes, or has read.
	Timelines map[string]time.Time `json:"timelines,omitempty"`
	// Age is the time since a follower has read them, or for which a leader has had no error.
	Age         float64  `json:"ageSeconds,omitempty"`
	ReadError   string   `json:"readError,omitempty"`   // of a follower, or a refusal to a leader
	UpkeepError string   `json:"upkeepError,omitempty"` // of a further base, or of a deletion
	Forks       []string `json:"forks,omitempty"`       // other timelines that "latest" can mean
	// Missing is set if the store lacks the timeline that the member has seen there.
	Missing bool `json:"missing,omitempty"`

	Promotion *Promotion `json:"promotion,omitempty"` // nil if the member knows of none
	// Waits is set from the start of the member until it has looked for a promotion, and for as
	// long as one that it has read itself keeps it closed.
	Waits bool `json:"waits,omitempty"`
}

// Promotion says that standbys have taken the place of the member's cluster.
type Promotion struct {
	Timeline string   `json:"timeline"`           // that the promotion has ended
	Rivals   []string `json:"rivals"`             // the timelines to retire, to keep this cluster
	Outlived bool     `json:"outlived,omitempty"` // the cluster has run on, so no member waits
	// Over is set if the cluster has run on, and the rivals have stopped.
	Over bool `json:"over,omitempty"`
}

// Replaced reports whether standbys have taken over while the cluster was down. a may be nil.
func (a *Archive) Replaced() bool { return a.HasRival() && !a.Promotion.Outlived }

// HasRival reports whether promoted standbys may still take writes. a may be nil.
func (a *Archive) HasRival() bool { return a != nil && a.Promotion != nil && !a.Promotion.Over }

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
	then := " && "
	if words.LocalShell == words.Windows {
		then = ", and then: " // PowerShell 5 has no &&
	}
	return "after a failover, stop this cluster, and keep its data. To go on with this cluster " +
		"and without the writes of the standbys, stop those, or two clusters take writes. " +
		"Then run: " + strings.Join(commands, then)
}
