package config

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"net"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
)

const (
	// minRaftTimeout is longer than an idle stream between members is silent.
	minRaftTimeout = 2 * time.Second
	// mostEntries can be added to an index of the log without an overflow.
	mostEntries = math.MaxInt64
)

// adjust replaces values that stand for others in etcd, and those that etcd starts with and cairn
// cannot use.
func (c *Config) adjust() {
	d := Default()
	c.DataDir = cmp.Or(c.DataDir, c.Name+".etcd")
	c.QuotaBackendBytes = cmp.Or(c.QuotaBackendBytes, d.QuotaBackendBytes)
	c.SnapshotCatchupEntries = min(cmp.Or(c.SnapshotCatchupEntries, d.SnapshotCatchupEntries),
		mostEntries)
	c.WarningUnaryRequestDuration = cmp.Or(c.WarningUnaryRequestDuration,
		d.WarningUnaryRequestDuration)
	if c.WatchProgressInterval <= 0 {
		c.WatchProgressInterval = d.WatchProgressInterval
	}
	c.WatchProgressInterval = max(c.WatchProgressInterval, minProgressInterval)
	if c.AuthTokenTTL == 0 || time.Duration(c.AuthTokenTTL) > math.MaxInt64/time.Second {
		replace(c, "auth-token-ttl", &c.AuthTokenTTL, d.AuthTokenTTL)
	}
	if c.MaxRequestBytes > maxRequestBytes {
		replace(c, "max-request-bytes", &c.MaxRequestBytes, maxRequestBytes)
	}
	if c.MaxLearners <= 0 {
		replace(c, "max-learners", &c.MaxLearners, d.MaxLearners)
	}
	if c.RaftReadTimeout < minRaftTimeout {
		replace(c, "raft-read-timeout", &c.RaftReadTimeout, d.RaftReadTimeout)
	}
	if c.RaftWriteTimeout < minRaftTimeout {
		replace(c, "raft-write-timeout", &c.RaftWriteTimeout, d.RaftWriteTimeout)
	}
	if c.Proxy.RefreshInterval <= 0 {
		replace(c, "proxy-refresh-interval", &c.Proxy.RefreshInterval, d.Proxy.RefreshInterval)
	}
}

func replace[T any](c *Config, flag string, field *T, v T) {
	c.replaced = append(slices.Clip(c.replaced),
		fmt.Sprintf("--%s cannot be %v: using %v", flag, *field, v))
	*field = v
}

// Warn writes a line for each setting that is valid, and probably not what its author wants.
func (c *Config) Warn(log *slog.Logger) {
	for _, msg := range c.replaced {
		log.Warn(msg)
	}
	if c.RPCServer == RPCStandard {
		log.Warn("--rpc-server=standard has no effect: cairn has one gRPC server. Remove the flag")
	}
	if c.MaxTxnOps == 0 {
		log.Warn("--max-txn-ops is 0: each transaction with an operation fails")
	}
	if c.DowngradeCheckTime <= 0 {
		log.Warn("--downgrade-check-time cannot turn the check off")
	}
	switch d, _ := time.ParseDuration(c.AutoCompactionRetention); {
	case d < 0:
		log.Warn("--auto-compaction-retention is negative: all revisions are kept")
	case d > 0 && c.AutoCompactionMode == "revision":
		log.Warn("--auto-compaction-retention is a duration, and each nanosecond counts as a "+
			"revision: set --auto-compaction-mode=periodic", "revisions", int64(d))
	}
	if c.Discovery.Proxy != "" && c.Discovery.URL == "" {
		log.Warn("--discovery-proxy is for --discovery, which is not set")
	}
	if _, _, err := net.SplitHostPort(c.Tracing.Address); err != nil && c.Tracing.Enabled {
		log.Warn("--distributed-tracing-address is not host:port", "error", err.Error())
	}
	for _, u := range c.AdvertiseClientURLs {
		if _, err := serverurl.Parse(u.String()); err != nil {
			log.Warn("clients may not reach --advertise-client-urls", "error", err.Error())
		}
	}
	c.WarnUnusedTLS(log)
	warnOfAutoTLS(log, &c.ClientTLS, "client", "--")
	warnOfAutoTLS(log, &c.PeerTLS, "member", "--peer-")
}

// warnOfAutoTLS is for a side with a self-signed certificate. There, etcd checks no certificates
// of others. cairn does: its users rely on that, so an upgrade would open their ports.
func warnOfAutoTLS(log *slog.Logger, t *TLSConfig, who, prefix string) {
	if SelfSigns(t) && (t.ClientCertAuth || t.TrustedCAFile != "" ||
		len(t.AllowedCNs)+len(t.AllowedHostnames) > 0) {
		log.Warn(fmt.Sprintf("each %s needs a trusted certificate, although etcd asks for none "+
			"with %[2]sauto-tls: to accept all, remove %[2]sclient-cert-auth, "+
			"%[2]strusted-ca-file and the allowed names", who, prefix))
	}
}
