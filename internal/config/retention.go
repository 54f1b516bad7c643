package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/host"
)

// Retention returns how much history automatic compaction keeps.
func (c *Config) Retention() (host.Retention, error) {
	v := cmp.Or(c.AutoCompactionRetention, "0")
	switch c.AutoCompactionMode {
	case "":
		return host.Retention{}, errors.New("undefined auto-compaction-mode")
	case "periodic":
		if days, err := strconv.ParseUint(strings.TrimSuffix(v, "d"), 10, 16); err == nil &&
			strings.HasSuffix(v, "d") {
			return host.Retention{Period: time.Duration(days) * 24 * time.Hour}, nil
		}
		d, err := parseRetention(v, time.Hour)
		return host.Retention{Period: d}, err
	case "revision":
		n, err := parseRetention(v, 1)
		return host.Retention{Revisions: int64(n)}, err
	}
	return host.Retention{}, fmt.Errorf("unknown auto-compaction-mode %q", c.AutoCompactionMode)
}

// parseRetention reads a number of units, or a duration. etcd takes both in each mode.
func parseRetention(v string, unit time.Duration) (time.Duration, error) {
	if n, err := strconv.ParseInt(v, 10, 64); err == nil {
		if n < 0 {
			return 0, fmt.Errorf("error parsing CompactionRetention: %d is negative", n)
		}
		return min(time.Duration(n), math.MaxInt64/unit) * unit, nil
	}
	d, err := time.ParseDuration(v)
	if err != nil {
		return 0, fmt.Errorf("error parsing CompactionRetention: %w", err)
	}
	return max(d, 0), nil
}
