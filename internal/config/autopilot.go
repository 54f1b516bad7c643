package config

import (
	"errors"
	"fmt"
	"net/url"
	"time"
)

const minReplaceAfter = 10 * time.Second

// AutopilotConfig lets members found their cluster, join it and replace each other.
type AutopilotConfig struct {
	// Enabled is needed on the member that joins, and on the leader.
	Enabled bool
	// ClusterSize is the number of voters up to which this member joins. 0 stands for the number
	// of names in InitialCluster.
	ClusterSize int
	// FoundUntil ends the permission to found a cluster. The zero time means that it never ends.
	FoundUntil time.Time
	// Join has more peer URLs to ask for the cluster.
	Join []url.URL
	// ReplaceAfter is how long a voter may be silent before this spare takes its place.
	ReplaceAfter time.Duration
	// Zone names the machines that may fail together with this one.
	Zone string
	// LeaderPriority makes the healthy voter with the highest one lead, also without Enabled.
	LeaderPriority int
	// Waiting, if it is set, is called during Start with each new reason why the member has not
	// joined. A spare may wait for ever.
	Waiting func(reason string, spare bool)
}

func (c *Config) checkAutopilot() error {
	a, d := &c.Autopilot, &c.Discovery
	switch {
	case !a.Enabled && len(a.Join) > 0: // it would begin a cluster of its own
		return errors.New("--join needs --autopilot")
	case !a.Enabled:
	case d.SRV+d.URL != "" || len(d.Endpoints) > 0:
		return errors.New("--autopilot does not work with discovery: use --initial-cluster or --join")
	case a.ClusterSize < 0:
		return positive("cluster-size", a.ClusterSize)
	case a.ReplaceAfter < minReplaceAfter:
		return fmt.Errorf("--replace-after must be at least %v (set to %v)", minReplaceAfter,
			a.ReplaceAfter)
	}
	return nil
}
