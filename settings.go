package cairn

import (
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/host"
)

// Config describes a member. Begin with DefaultConfig and change the fields that differ.
// [config.Config] lists the fields.
type Config config.Config

// The parts of a Config.
type (
	AuditConfig     = config.AuditConfig
	DiscoveryConfig = config.DiscoveryConfig
	ProxyConfig     = config.ProxyConfig
	TLSConfig       = config.TLSConfig
	TracingConfig   = config.TracingConfig
)

const (
	clusterExisting  = config.ClusterExisting
	rpcLean          = config.RPCLean
	metricsExtensive = "extensive"
)

// DefaultConfig returns etcd's defaults: a cluster of one member, on localhost.
func DefaultConfig() Config { return Config(config.Default()) }

func (c *Config) settings() *config.Config { return (*config.Config)(c) }

// Validate checks the configuration and fills in fields that follow from others. It opens no file
// and no connection. Start calls it. Its errors name flags, and many are those of etcd, which
// scripts match.
func (c *Config) Validate() error { return c.settings().Validate() }

// SetFeatures switches feature gates of etcd. A gate of one feature wins over AllAlpha and AllBeta.
// It returns the name of a gate that does not exist, or "".
func (c *Config) SetFeatures(gates map[string]bool) (unknown string) {
	return c.settings().SetFeatures(gates)
}

func (c *Config) retention() (host.Retention, error) { return c.settings().Retention() }

// OpenLog opens the log that the Log fields describe, and sets Logger and LoggerLevel. A program
// calls it to write lines of its own before Start, and closes the log after Stop.
func (c *Config) OpenLog() (io.Closer, error) {
	level, err := logging.ParseLevel(c.LogLevel)
	if err != nil {
		return nil, fmt.Errorf("--log-level: %w", err)
	}
	cfg := logging.Config{
		Level:   level,
		Console: c.LogFormat == config.LogFormatConsole,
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

// openOwnLog is OpenLog for a program that has not set Logger.
func (c *Config) openOwnLog() (io.Closer, error) {
	if c.Logger != nil {
		return io.NopCloser(nil), nil
	}
	return c.OpenLog()
}

// Debug reports whether the log level is debug.
func (c *Config) Debug() bool { return strings.EqualFold(c.LogLevel, "debug") }

func (c *Config) electionTicks() int { return int(c.ElectionTimeout / c.HeartbeatInterval) }

// minLeaseTTL returns the shortest TTL of a lease in seconds (v3-grpc.md section 13.1).
func (c *Config) minLeaseTTL() int64 {
	d := time.Duration(3*c.electionTicks()/2) * c.HeartbeatInterval
	return int64((d + time.Second - 1) / time.Second)
}

// mirror returns the prefix of the v2 mirror that this member sets when it becomes the leader. nil
// does not change the setting of the cluster.
func (c *Config) mirror() *string {
	if c.V2MirrorPrefix == nil {
		return nil
	}
	return new(strings.TrimRight(*c.V2MirrorPrefix, "/"))
}

// localAddr returns the address from which the member connects to others. nil means any.
func (c *Config) localAddr() net.Addr {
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

// compareEvery returns the time between two comparisons of the members' data. 0 means never.
func (c *Config) compareEvery() time.Duration {
	if !c.CompactHashCheck {
		return 0
	}
	return c.CompactHashCheckTime
}
