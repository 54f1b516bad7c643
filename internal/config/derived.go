package config

import (
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/console"
	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/datadir"
)

// OpenLog opens the log that the Log fields describe, and sets Logger and LoggerLevel. A program
// calls it to write lines of its own before Start, and closes the log after Stop.
func (c *Config) OpenLog() (io.Closer, error) {
	level, err := logging.ParseLevel(c.LogLevel)
	if err != nil {
		return nil, fmt.Errorf("--log-level: %w", err)
	}
	if err := c.checkLogOutputs(); err != nil { // the log also opens to report invalid options
		return nil, err
	}
	cfg := logging.Config{
		Level:   level,
		Console: c.LogFormat == LogFormatConsole,
		Person:  c.LogFormat == "",
		Outputs: c.LogOutputs,
	}
	if c.EnableLogRotation {
		if cfg.Rotate, err = logging.ParseRotation(c.LogRotationConfigJSON); err != nil {
			return nil, err
		}
	}
	log, err := logging.Open(cfg)
	if err != nil {
		return nil, fmt.Errorf("--log-outputs: %w", err)
	}
	c.Logger = log.Logger
	c.LoggerLevel = log.Level
	return log, nil
}

// OpenOwnLog is OpenLog for a program that has not set Logger.
func (c *Config) OpenOwnLog() (io.Closer, error) {
	if c.Logger != nil {
		return io.NopCloser(nil), nil
	}
	return c.OpenLog()
}

// Debug reports whether the log level is debug.
func (c *Config) Debug() bool { return strings.EqualFold(c.LogLevel, "debug") }

func (c *Config) ElectionTicks() int { return int(c.ElectionTimeout / c.HeartbeatInterval) }

// MinLeaseTTL returns the shortest TTL of a lease in seconds (v3-grpc.md section 13.1).
func (c *Config) MinLeaseTTL() int64 {
	d := time.Duration(3*c.ElectionTicks()/2) * c.HeartbeatInterval
	return int64((d + time.Second - 1) / time.Second)
}

// Mirror returns the prefix of the v2 mirror that this member sets when it becomes the leader. nil
// does not change the setting of the cluster.
func (c *Config) Mirror() *string {
	if c.V2MirrorPrefix == nil {
		return nil
	}
	return new(strings.TrimRight(*c.V2MirrorPrefix, "/"))
}

// LocalAddr returns the address from which the member connects to others. nil means any.
func (c *Config) LocalAddr() net.Addr {
	if !c.SetMemberLocalAddr {
		return nil
	}
	for _, u := range c.InitialAdvertisePeerURLs {
		if ip := net.ParseIP(u.Hostname()); ip != nil && !ip.IsLoopback() && !ip.IsUnspecified() {
			return &net.TCPAddr{IP: ip}
		}
	}
	return nil
}

// CompareEvery returns the time between two comparisons of the members' data. 0 means never.
func (c *Config) CompareEvery() time.Duration {
	if !c.CompactHashCheck {
		return 0
	}
	return c.CompactHashCheckTime
}

// RunsProxy reports whether this process must run as a proxy (v2-http.md section 16.2). The data
// directory decides, because a member stays a member and a proxy stays a proxy. If it is empty, the
// options decide.
func (c *Config) RunsProxy() (bool, error) {
	dir, err := c.Dir().Scan()
	if err != nil {
		return false, err
	}
	member, was := dir.HasHome, dir.HasProxy
	switch {
	case member && was:
		return false, fmt.Errorf("cairn: invalid datadir %s: both member and proxy directories exist; move one of them away", c.DataDir)
	case member:
		return false, nil
	}
	return was || c.Proxy.Mode == ProxyOn || c.Proxy.Mode == ProxyReadOnly, nil
}

// Dir names the files of the data directory.
func (c *Config) Dir() datadir.Dir {
	return datadir.Dir{FS: c.env.FS, Path: c.DataDir, WALPath: c.WALDir}
}

// ServesConsole reports whether the member has a web console. The console calls the JSON API.
func (c *Config) ServesConsole() bool { return c.Console != console.Off && c.EnableGateway }

// MetricsExtensive is the value of Metrics that adds histograms of calls.
const MetricsExtensive = "extensive"

// SuspectsEarly reports whether a follower may suspect its leader before the election timeout.
func SuspectsEarly(c *Config) bool {
	return !c.FixedElectionTimeout && c.ElectionTimeout == Default().ElectionTimeout
}

// KeepsOpenStore reports whether the password of root spares a store that was used without users.
func (c *Config) KeepsOpenStore() bool { return c.keepsOpenStore }

// SetKeepsOpenStore is a method, because each exported field of Config is public API.
func (c *Config) SetKeepsOpenStore(keeps bool) { c.keepsOpenStore = keeps }

// AdvertisesDefault reports whether nobody has chosen the advertised client URLs.
func (c *Config) AdvertisesDefault() bool {
	return c.advertisesDefault || len(c.AdvertiseClientURLs) == 0
}

// SetAdvertisesDefault says that AdvertiseClientURLs has only a default.
func (c *Config) SetAdvertisesDefault() { c.advertisesDefault = true }

// FormerDataDirs returns where the images of etcd keep their data with the options of this member.
func (c *Config) FormerDataDirs() []string { return c.formerDataDirs }

// SetFormerDataDirs is a method for the same reason as SetKeepsOpenStore.
func (c *Config) SetFormerDataDirs(dirs []string) { c.formerDataDirs = dirs }
