package server

import (
	"net/url"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
)

// logStart writes the configuration with the message and the field names of etcd. It leaves out
// secrets, and options that have no effect.
func (s *Server) logStart() {
	c := &s.cfg
	urls := func(us []url.URL) []string { return append([]string{}, serverurl.Strings(us)...) }
	advertised := c.AdvertiseClientURLs
	if len(advertised) == 0 {
		advertised = c.ListenClientURLs
	}
	keep, _ := c.Retention() // Validate has checked it
	retention := (keep.Period + time.Duration(keep.Revisions)).String()
	s.log.Info("starting an etcd server",
		"version", Version,
		"cairn-version", buildinfo.Read().String(),
		"go-version", runtime.Version(),
		"name", c.Name,
		"data-dir", c.DataDir,
		"wal-dir", c.WALDir,
		"wal-dir-dedicated", c.WALDir,
		"member-dir", filepath.Join(c.DataDir, "member"),
		"member-initialized", s.dir.HasMember,
		"etcd-version", Version,
		"go-os", runtime.GOOS,
		"go-arch", runtime.GOARCH,
		"max-cpu-available", runtime.NumCPU(),
		"force-new-cluster", c.ForceNewCluster,
		"heartbeat-interval", c.HeartbeatInterval,
		"election-timeout", time.Duration(c.ElectionTicks())*c.HeartbeatInterval,
		"snapshot-catchup-entries", c.SnapshotCatchupEntries,
		"initial-advertise-peer-urls", urls(c.InitialAdvertisePeerURLs),
		"listen-peer-urls", urls(c.ListenPeerURLs),
		"advertise-client-urls", urls(advertised),
		"listen-client-urls", urls(c.ListenClientURLs),
		"listen-metrics-urls", urls(c.ListenMetricsURLs),
		"cors", append([]string{}, c.CORS...),
		"host-whitelist", append([]string{}, c.HostWhitelist...),
		"initial-cluster", c.InitialCluster,
		"initial-cluster-state", c.InitialClusterState,
		"initial-cluster-token", c.InitialClusterToken,
		"quota-backend-bytes", c.QuotaBackendBytes,
		"max-request-bytes", c.MaxRequestBytes,
		"max-concurrent-streams", c.MaxConcurrentStreams,
		"pre-vote", c.PreVote,
		"corrupt-check-time-interval", c.CorruptCheckTime,
		"compact-check-time-interval", c.CompactHashCheckTime,
		"auto-compaction-mode", c.AutoCompactionMode,
		"auto-compaction-retention", retention,
		"auto-compaction-interval", retention,
		"discovery-endpoints", strings.Join(c.Discovery.Endpoints, ","),
		"downgrade-check-interval", c.DowngradeCheckTime,
		"max-learners", c.MaxLearners)
}
