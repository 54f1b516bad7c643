package cairn

import (
	"context"

	"github.com/cairn-kv/cairn/internal/datadir"
)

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
	done, err := c.dataDir().Export(ctx, datadir.Export{
		To:        e.EtcdDir,
		WALDir:    e.EtcdWALDir,
		Version:   e.Version,
		WithoutV2: e.WithoutV2,
	})
	if err != nil {
		return nil, err
	}
	// Root may do this for a server that runs as another user.
	return done, sameOwner(c.DataDir, c.DataDir, c.WALDir, e.EtcdDir, e.EtcdWALDir)
}
