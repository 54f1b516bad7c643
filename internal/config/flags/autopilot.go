package flags

import "github.com/cairn-kv/cairn/internal/config"

func (t *table) autopilot(c *config.AutopilotConfig) {
	t.group = "Autopilot"
	t.add("autopilot", boolean(&c.Enabled),
		"Without data, found the cluster, join it, or wait as a spare. As leader, let others join.")
	t.add("cluster-size", number(&c.ClusterSize),
		"Join while there are fewer voters. 0 means the number of names in --initial-cluster.")
	t.add("join", optionalURLs(&c.Join), "More peer URLs to ask for the cluster.")
	t.add("replace-after", duration(&c.ReplaceAfter),
		"How long a voter may be silent before this spare replaces it. At least 10s.")
	t.add("zone", text(&c.Zone), "Site of this member. A spare gives no zone a new majority.")
	t.add("leader-priority", number(&c.LeaderPriority),
		"The healthy voter with the highest number leads. Also works without --autopilot.")
}
