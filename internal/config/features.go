package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// feature is a feature gate of etcd.
type feature struct {
	stage string
	on    func(*Config) bool
	set   func(*Config, bool) // nil if the feature cannot be switched
}

const (
	alpha = "ALPHA"
	beta  = "BETA"
)

func always(*Config) bool { return true }
func never(*Config) bool  { return false }

// features are the feature gates of etcd 3.7.
var features = map[string]feature{
	"CompactHashCheck": {alpha, func(c *Config) bool { return c.CompactHashCheck },
		func(c *Config, on bool) { c.CompactHashCheck = on }},
	"FastLeaseKeepAlive": {beta, always, nil},
	"InitialCorruptCheck": {alpha,
		func(c *Config) bool { return c.InitialCorruptCheckMaxBytes >= 0 },
		func(c *Config, on bool) {
			c.InitialCorruptCheckMaxBytes = -1
			if on {
				c.InitialCorruptCheckMaxBytes = math.MaxInt64
			}
		}},
	"LeaseCheckpoint":        {alpha, always, nil},
	"LeaseCheckpointPersist": {alpha, always, nil},
	"PriorityRequest":        {alpha, never, nil},
	"SetMemberLocalAddr": {alpha, func(c *Config) bool { return c.SetMemberLocalAddr },
		func(c *Config, on bool) { c.SetMemberLocalAddr = on }},
	"StopGRPCServiceOnDefrag":      {alpha, never, nil}, // defragmenting stops nothing
	"TxnModeWriteWithSharedBuffer": {beta, never, nil},  // it is a buffer of bbolt
}

// groups are the feature gates that switch all features of a stage.
var groups = map[string]string{"AllAlpha": alpha, "AllBeta": beta}

// SetFeatures switches feature gates of etcd. A gate of one feature wins over AllAlpha and AllBeta.
// It returns the name of a gate that does not exist, or "".
func (c *Config) SetFeatures(gates map[string]bool) (unknown string) {
	all := map[string]bool{}
	for name, on := range gates {
		stage, group := groups[name]
		if _, ok := features[name]; !ok && !group {
			return name
		}
		for f := range features {
			if group && features[f].stage == stage {
				all[f] = on
			}
		}
	}
	maps.Copy(all, gates)
	for name, on := range all {
		if set := features[name].set; set != nil {
			set(c, on)
		}
	}
	return ""
}

// ParseFeatures switches the feature gates of a value of --feature-gates.
func (c *Config) ParseFeatures(s string) error {
	on, err := parseGates(s)
	if err != nil {
		return err
	}
	if name := c.SetFeatures(on); name != "" {
		return fmt.Errorf("unrecognized feature gate: %s", name)
	}
	if on["LeaseCheckpointPersist"] && !on["LeaseCheckpoint"] && !on["AllAlpha"] {
		return ErrGateMissing
	}
	return nil
}

// ErrGateMissing is an error of ParseFeatures that one more gate repairs.
var ErrGateMissing = errors.New(
	"enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint")

func parseGates(s string) (map[string]bool, error) {
	on := map[string]bool{}
	for part := range strings.SplitSeq(s, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		name, v, ok := strings.Cut(part, "=")
		if !ok {
			return nil, fmt.Errorf("missing bool value for %s", name)
		}
		b, err := strconv.ParseBool(strings.TrimSpace(v))
		if err != nil {
			return nil, fmt.Errorf("invalid value of %s=%s: true or false is expected", name, v)
		}
		on[strings.TrimSpace(name)] = b
	}
	return on, nil
}

// FeatureMetric tells which features are on.
func FeatureMetric(c *Config) prometheus.Collector {
	m := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "etcd_server_feature_enabled",
		Help: "Whether a feature is on: 1, or off: 0."}, []string{"name", "stage"})
	for name, f := range features {
		value := 0.0
		if f.on(c) {
			value = 1
		}
		m.WithLabelValues(name, f.stage).Set(value)
	}
	return m
}
