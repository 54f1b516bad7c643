package cairn

import (
	"cmp"
	"context"
	"io"

	"github.com/cairn-kv/cairn/internal/base/localpath"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/server"
)

// Config describes a member. Begin with DefaultConfig and change the fields that differ.
// [config.Config] lists the fields.
type Config config.Config

// The parts of a Config.
type (
	ArchiveConfig   = config.ArchiveConfig
	AuditConfig     = config.AuditConfig
	AutopilotConfig = config.AutopilotConfig
	DiscoveryConfig = config.DiscoveryConfig
	ProxyConfig     = config.ProxyConfig
	TLSConfig       = config.TLSConfig
	TracingConfig   = config.TracingConfig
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

// OpenLog opens the log that the Log fields describe, and sets Logger and LoggerLevel. A program
// calls it to write lines of its own before Start, and closes the log after Stop.
func (c *Config) OpenLog() (io.Closer, error) { return c.settings().OpenLog() }

// Debug reports whether the log level is debug.
func (c *Config) Debug() bool { return c.settings().Debug() }

// RunsProxy reports whether this process must run as a proxy (v2-http.md section 16.2). The data
// directory decides, because a member stays a member and a proxy stays a proxy. If it is empty, the
// options decide.
func (c *Config) RunsProxy() (bool, error) { return c.settings().RunsProxy() }

// GRPCProxyConfig says to which cluster StartGRPCProxy forwards the v3 API, and what it changes in
// the calls.
// [server.GRPCProxyConfig] lists the fields.
type GRPCProxyConfig = server.GRPCProxyConfig

// Export says how to write the data of a stopped member for an etcd.
type Export struct {
	// EtcdDir is the data directory to make. It must be empty or missing.
	EtcdDir string
	// EtcdWALDir is the directory of the etcd's log. It must be missing. It is needed if the member
	// has a WALDir.
	EtcdWALDir string
	// Version is that of the etcd: 3.5, 3.6 or 3.7. It must be the same for all members.
	Version string
	// WithoutV2 leaves the keys of the v2 API behind, which etcd 3.6 and later cannot have.
	WithoutV2 bool
}

// Exported describes what an etcd begins with.
type Exported = datadir.Exported

// ExportTo writes the data of the stopped member that has this configuration as the data directory
// of an etcd. The etcd is then the same member of the same cluster, and the member does not start
// again.
func (c *Config) ExportTo(ctx context.Context, e Export) (*Exported, error) {
	if err := cmp.Or(localpath.Check("--etcd-dir", e.EtcdDir, localpath.CopyLater),
		localpath.Check("--etcd-wal-dir", e.EtcdWALDir, localpath.CopyLater)); err != nil {
		return nil, err
	}
	done, err := c.settings().Dir().Export(ctx, datadir.Export{
		To:        e.EtcdDir,
		WALDir:    e.EtcdWALDir,
		Version:   e.Version,
		WithoutV2: e.WithoutV2,
	})
	if err != nil {
		return nil, err
	}
	// Root may do this for a server that runs as another user.
	return done, datadir.SameOwner(c.DataDir, c.DataDir, c.WALDir, e.EtcdDir, e.EtcdWALDir)
}
