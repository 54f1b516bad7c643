package config

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/cairn-kv/cairn/internal/host"
)

// Retention returns how much history automatic compaction keeps (server-config.md section 11).
func (c *Config) Retention() (host.Retention, error) {
	v := c.AutoCompactionRetention
	bad := func(err error) (host.Retention, error) {
		return host.Retention{}, fmt.Errorf("error parsing CompactionRetention: %w", err)
	}
	switch c.AutoCompactionMode {
	case "":
		return host.Retention{}, errors.New("undefined auto-compaction-mode")
	case "periodic":
		if h, err := strconv.Atoi(v); err == nil {
			if h < 0 {
				return bad(fmt.Errorf("%d is negative", h))
			}
			return host.Retention{Period: time.Duration(h) * time.Hour}, nil
		}
		d, err := time.ParseDuration(v)
		if err == nil && d < 0 {
			err = fmt.Errorf("%v is negative", d)
		}
		if err != nil {
			return bad(err)
		}
		return host.Retention{Period: d}, nil
	case "revision":
		n, err := strconv.ParseInt(v, 10, 64)
		if err == nil && n < 0 {
			err = fmt.Errorf("%d is negative", n)
		}
		if err != nil {
			return bad(err)
		}
		return host.Retention{Revisions: n}, nil
	}
	return host.Retention{}, fmt.Errorf("unknown auto-compaction-mode %q", c.AutoCompactionMode)
}
