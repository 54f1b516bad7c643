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
		"Let the members manage the membership. A member without data bootstraps the "+
			"cluster, joins it, or waits as a spare. The leader adds the members that ask to "+
			"join.")
	t.add("found-until", moment(&c.FoundUntil),
		"With --autopilot, bootstrap no cluster after this time, such as 2030-12-17T09:41:00Z.")
	t.add("cluster-size", number(&c.ClusterSize),
		"A member without data joins while the cluster has fewer voters than this number, or "+
			"fewer than the size that the cluster has stored. Otherwise it waits as a spare. "+
			"0 means the number of names in --initial-cluster.")
	t.add("join", optionalURLs(&c.Join),
		"Peer URLs at which autopilot looks for a running cluster, in addition to those in "+
			"--initial-cluster.")
	t.add("replace-after", duration(&c.ReplaceAfter),
		"For a spare: how long a voter must be unreachable before the spare replaces it. "+
			"At least 10s.")
	t.add("zone", text(&c.Zone),
		"Name of the site of this member, such as a data center. A spare does not join if "+
			"that would give its zone a majority of the voters that the zone did not have "+
			"before.")
	t.add("leader-priority", number(&c.LeaderPriority),
		"Priority of this member for the leadership. The healthy voter with the highest "+
			"priority becomes the leader. Also works without --autopilot.")
}
