package flags

import (
	"errors"
	"time"

	"github.com/cairn-kv/cairn/internal/config"
)

// moment is a time in the form of RFC 3339. The empty text stands for the zero time.
func moment(p *time.Time) value {
	format := func(t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return t.Format(time.RFC3339)
	}
	return bound(kindText, p, format, func(s string) (time.Time, error) {
		t, err := time.Parse(time.RFC3339, s)
		if err != nil && s != "" {
			return t, errors.New("a time such as 2030-12-17T09:41:00Z is expected")
		}
		return t, nil
	})
}

func (t *table) autopilot(c *config.AutopilotConfig) {
	t.group = "Autopilot"
	t.add("autopilot", boolean(&c.Enabled),
		"Without data, bootstrap the cluster, join it, or wait as a spare. "+
			"As leader, let others join.")
	t.add("found-until", moment(&c.FoundUntil),
		"With --autopilot, bootstrap no cluster after this time, such as 2030-12-17T09:41:00Z.")
	t.add("cluster-size", number(&c.ClusterSize),
		"Join while there are fewer voters. 0 means the number of names in --initial-cluster.")
	t.add("join", optionalURLs(&c.Join), "More peer URLs to ask for the cluster.")
	t.add("replace-after", duration(&c.ReplaceAfter),
		"How long a voter may be silent before this spare replaces it. At least 10s.")
	t.add("zone", text(&c.Zone), "Site of this member. A spare gives no zone a new majority.")
	t.add("leader-priority", number(&c.LeaderPriority),
		"The healthy voter with the highest number leads. Also works without --autopilot.")
}
