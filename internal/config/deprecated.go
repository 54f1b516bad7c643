package config

import "cmp"

// applyDeprecated copies each deprecated field that is set to its successor.
func (c *Config) applyDeprecated() error {
	c.SnapshotCatchupEntries = cmp.Or(c.KeepEntries, c.SnapshotCatchupEntries)
	//lint:ignore SA1019 this function keeps the field working
	c.Discovery.KeepaliveTimeout = cmp.Or(c.Discovery.KeepaliveWait, c.Discovery.KeepaliveTimeout)
	return c.ParseFeatures(c.FeatureGates)
}
