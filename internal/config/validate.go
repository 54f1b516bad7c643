package config

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/api/tracing"
	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/datadir"
)

// Valid values of some fields.
const (
	ClusterNew      = "new"
	ClusterExisting = "existing"

	fallbackExit  = "exit"
	fallbackProxy = "proxy"

	ProxyOff      = "off"
	ProxyOn       = "on"
	ProxyReadOnly = "readonly"

	LogFormatJSON    = "json"
	LogFormatConsole = "console"
)

const (
	maxRequestBytes     = 1 << 30 // a gRPC message may be four times as long
	minProgressInterval = 100 * time.Millisecond
	maxElectionTimeout  = 50 * time.Second
)

// Validate checks the configuration and fills in fields that follow from others. It opens no file
// and no connection. Start calls it. Its errors name flags, and many are those of etcd, which
// scripts match.
func (c *Config) Validate() error {
	c.adjust()
	_, compaction := c.Retention()
	return cmp.Or(c.checkURLs(), c.checkElections(), c.checkFirstMembers(), c.CheckTLS(),
		c.checkLimits(), c.checkProxy(), compaction, c.checkWebAccess(),
		c.checkAutopilot(),
		c.AuditLog.check(), c.Archive.check(), c.checkHistoryKeep(), c.Tracing.check(),
		c.checkLog(), c.CheckPaths())
}

// positive returns an error for a number or duration that is not above 0.
func positive[T int | time.Duration](flag string, v T) error {
	if v <= 0 {
		return fmt.Errorf("--%s must be >0 (set to %v)", flag, v)
	}
	return nil
}

// positiveMillis is positive for a flag in milliseconds.
func positiveMillis(flag string, d time.Duration) error {
	if d <= 0 {
		return fmt.Errorf("--%s must be >0 (set to %dms)", flag, d.Milliseconds())
	}
	return nil
}

func (c *Config) checkURLs() error {
	if err := cmp.Or(
		checkListen("listen-client-urls", c.ListenClientURLs),
		checkListen("listen-client-http-urls", c.ListenClientHTTPURLs),
		checkListen("listen-peer-urls", c.ListenPeerURLs),
		checkListen("listen-metrics-urls", c.ListenMetricsURLs),
		checkAdvertise("advertise-client-urls", c.AdvertiseClientURLs),
		checkAdvertise("initial-advertise-peer-urls", c.InitialAdvertisePeerURLs),
	); err != nil {
		return err
	}
	if len(c.ListenClientURLs) == 0 {
		return errors.New("--listen-client-urls must not be empty")
	}
	for _, u := range c.ListenClientHTTPURLs {
		same := func(o url.URL) bool { return o.Host+o.Path == u.Host+u.Path }
		if slices.ContainsFunc(c.ListenClientURLs, same) {
			return fmt.Errorf("cannot bind both --listen-client-urls and --listen-client-http-urls on the same url %s", u.String())
		}
	}
	if len(c.AdvertiseClientURLs) > 0 || c.Proxy.Mode != ProxyOff {
		return nil
	}
	for _, u := range c.ListenClientURLs {
		if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsUnspecified() {
			return fmt.Errorf("--advertise-client-urls is required: clients cannot connect to %s", u.String())
		}
	}
	return nil
}

// checkListen returns an error for a URL that cannot be bound, or that would be bound to another
// address.
func checkListen(flag string, us []url.URL) error {
	for _, u := range us {
		host := u.Hostname()
		if serverurl.IsTCP(u) && host != "localhost" && net.ParseIP(host) == nil {
			return fmt.Errorf("--%s: expected IP in URL for binding (%s)", flag, u.String())
		}
	}
	return nil
}

// checkAdvertise returns an error for a URL without a host.
func checkAdvertise(flag string, us []url.URL) error {
	for _, u := range us {
		if serverurl.IsTCP(u) && u.Hostname() == "" {
			return fmt.Errorf("--%s: unexpected empty host (%s)", flag, u.String())
		}
	}
	return nil
}

func (c *Config) checkElections() error {
	heartbeat, election := c.HeartbeatInterval, c.ElectionTimeout
	if err := cmp.Or(positiveMillis("heartbeat-interval", heartbeat),
		positiveMillis("election-timeout", election)); err != nil {
		return err
	}
	if 5*heartbeat > election {
		return fmt.Errorf("--election-timeout[%vms] should be at least as 5 times as --heartbeat-interval[%vms]",
			election.Milliseconds(), heartbeat.Milliseconds())
	}
	if election > maxElectionTimeout {
		return fmt.Errorf("--election-timeout[%vms] is too long, and should be set less than %vms",
			election.Milliseconds(), maxElectionTimeout.Milliseconds())
	}
	return nil
}

func (c *Config) checkFirstMembers() error {
	if c.InitialClusterState != ClusterNew && c.InitialClusterState != ClusterExisting {
		return fmt.Errorf("unexpected clusterState %q: new or existing is expected", c.InitialClusterState)
	}
	if err := c.checkMemoryLimit(); err != nil {
		return err
	}
	if c.RPCServer != RPCLean && c.RPCServer != RPCStandard {
		return fmt.Errorf("unexpected --rpc-server %q: %s or %s is expected", c.RPCServer, RPCLean,
			RPCStandard)
	}
	if !slices.Contains([]string{datadir.Refuse, datadir.Again, datadir.Keep}, c.TakeOver) {
		return fmt.Errorf("unexpected --take-over %q: %s or %s is expected", c.TakeOver,
			datadir.Keep, datadir.Again)
	}
	d := &c.Discovery
	if !slices.Contains([]string{"", fallbackExit, fallbackProxy}, d.Fallback) {
		return fmt.Errorf("unexpected discovery fallback %q: exit or proxy is expected", d.Fallback)
	}
	ways := 0
	for _, way := range []string{c.InitialCluster, d.SRV, d.URL, strings.Join(d.Endpoints, ",")} {
		if way != "" {
			ways++
		}
	}
	switch {
	case ways > 1:
		return errors.New("multiple discovery or bootstrap flags are set. Choose one of --initial-cluster, --discovery, --discovery-srv and --discovery-endpoints")
	case (d.Token == "") != (len(d.Endpoints) == 0):
		return errors.New("both --discovery-token and --discovery-endpoints must be set")
	case slices.Contains(d.Endpoints, ""):
		return errors.New("--discovery-endpoints must not contain empty endpoints")
	}
	return nil
}

func (c *Config) CheckTLS() error {
	lowest, err := tlsfiles.Version(c.TLSMinVersion)
	if err != nil {
		return err
	}
	highest, err := tlsfiles.Version(c.TLSMaxVersion)
	if err != nil {
		return err
	}
	suites, err := tlsfiles.CipherSuites(c.CipherSuites)
	if err != nil {
		return err
	}
	if highest != 0 && lowest > highest {
		return fmt.Errorf("min version (%s) is greater than max version (%s)", c.TLSMinVersion, c.TLSMaxVersion)
	}
	if len(suites) > 0 && lowest == tls.VersionTLS13 {
		return errors.New("cipher suites cannot be configured when only TLS1.3 is enabled")
	}
	if SelfSigns(&c.ClientTLS) || SelfSigns(&c.PeerTLS) {
		if err := positive("self-signed-cert-validity", c.SelfSignedCertValidity); err != nil {
			return err
		}
	}
	for _, l := range c.tlsListeners() {
		noCertificate := l.tls.CertFile == "" || l.tls.KeyFile == ""
		if serverurl.IsSecure(l.url) && noCertificate && !SelfSigns(l.tls) {
			return fmt.Errorf("TLS key/cert (--%scert-file, --%skey-file) must be provided for %s url %s with HTTPS scheme",
				l.prefix, l.prefix, l.kind, l.url.String())
		}
		if err := l.checkAuthority(); err != nil {
			return err
		}
	}
	return nil
}

// checkAuthority refuses a demand for certificates without a CA file. The listener would trust each
// CA of the system, and with it the names in the certificates of strangers.
func (l tlsListener) checkAuthority() error {
	allowed := "--" + cmp.Or(l.prefix, "client-") + "cert-allowed-"
	var demands []string
	if l.tls.ClientCertAuth {
		demands = append(demands, "--"+l.prefix+"client-cert-auth")
	}
	if len(l.tls.AllowedCNs) > 0 {
		demands = append(demands, allowed+"cn")
	}
	if len(l.tls.AllowedHostnames) > 0 {
		demands = append(demands, allowed+"hostname")
	}
	if demands == nil || l.tls.TrustedCAFile != "" || !serverurl.IsSecure(l.url) {
		return nil
	}

	flags := strings.Join(demands, " and ")
	err := fmt.Errorf("without --%strusted-ca-file, %s would trust each CA of this system at %s. "+
		"Name the file of your CA", l.prefix, flags, l.url.String())
	if SelfSigns(l.tls) {
		return fmt.Errorf("%w. Or remove %s, which etcd ignores beside --%sauto-tls", err, flags,
			l.prefix)
	}
	return err
}

// tlsListener is a URL to listen on, with the TLS settings for it.
type tlsListener struct {
	url    url.URL
	kind   string // of its clients, for messages
	prefix string // of the flags for its TLS settings
	tls    *TLSConfig
}

func (c *Config) tlsListeners() (all []tlsListener) {
	add := func(urls []url.URL, kind, prefix string, tls *TLSConfig) {
		for _, u := range urls {
			all = append(all, tlsListener{u, kind, prefix, tls})
		}
	}
	add(c.ListenClientURLs, "client", "", &c.ClientTLS)
	add(c.ListenClientHTTPURLs, "client-http", "", &c.ClientTLS)
	add(c.ListenMetricsURLs, "metrics", "", &c.ClientTLS)
	add(c.ListenPeerURLs, "peer", "peer-", &c.PeerTLS)
	return all
}

// WarnUnusedTLS writes a line for each URL without TLS whose TLS settings are ignored.
func (c *Config) WarnUnusedTLS(log *slog.Logger) {
	for _, l := range c.tlsListeners() {
		switch {
		case serverurl.IsSecure(l.url):
		case l.tls.CertFile != "" || l.tls.KeyFile != "":
			log.Warn("scheme is http or unix while key and cert files are present; ignoring key and cert files",
				l.kind+"-url", l.url.String())
		case l.tls.ClientCertAuth:
			log.Warn("scheme is http or unix while --"+l.prefix+"client-cert-auth is enabled; ignoring client cert auth for this url",
				l.kind+"-url", l.url.String())
		}
	}
}

func (c *Config) checkLimits() error {
	if c.MaxTxnOps < 0 {
		return positive("max-txn-ops", c.MaxTxnOps)
	}
	return cmp.Or(positive("max-request-bytes", c.MaxRequestBytes),
		positive("compact-hash-check-time", c.CompactHashCheckTime),
		positive("auth-token-ttl", c.AuthTokenTTL))
}

func (c *Config) checkProxy() error {
	p := &c.Proxy
	if !slices.Contains([]string{ProxyOff, ProxyOn, ProxyReadOnly}, p.Mode) {
		return fmt.Errorf("unexpected proxy mode %q: off, on or readonly is expected", p.Mode)
	}
	return nil
}

// checkWebAccess checks the settings for web pages and for the v2 API.
func (c *Config) checkWebAccess() error {
	for _, origin := range c.CORS {
		if _, err := url.Parse(origin); err != nil {
			return fmt.Errorf("--cors: Invalid CORS origin: %s", origin)
		}
	}
	if err := c.ConsoleConfig().Check(); err != nil {
		return err
	}
	if n := c.MetricsPrefixes; n < 0 || n > inspect.MostMetricsPrefixes {
		return fmt.Errorf("--metrics-prefixes must be from 0 to %d (set to %d)",
			inspect.MostMetricsPrefixes, n)
	}
	if p := c.V2MirrorPrefix; p != nil && *p != "" && strings.Trim(*p, "/") == "" {
		return fmt.Errorf("--v2-mirror-prefix: %q has no name: a prefix such as /v2 is expected", *p)
	}
	return nil
}

func (c *AuditConfig) check() error {
	if !audit.IsLevel(c.Level) {
		return fmt.Errorf("--audit-log-level: unknown level %q: admin, writes or all is expected",
			c.Level)
	}
	if c.MaxAge < 0 {
		return fmt.Errorf("--audit-log-max-age must not be negative (set to %d)", c.MaxAge)
	}
	return cmp.Or(positive("audit-log-max-size", c.MaxSize), positive("audit-log-max-backups",
		c.MaxBackups))
}

func (c *TracingConfig) check() error {
	if !c.Enabled {
		return nil
	}
	if c.SamplingRate < 0 || c.SamplingRate > tracing.MostSamples {
		return fmt.Errorf("--distributed-tracing-sampling-rate must be from 0 to %d (set to %d)",
			tracing.MostSamples, c.SamplingRate)
	}
	return nil
}

func (c *Config) checkLog() error {
	if _, err := logging.ParseLevel(c.LogLevel); err != nil {
		return fmt.Errorf("--log-level: %w", err)
	}
	if !slices.Contains([]string{"", LogFormatJSON, LogFormatConsole}, c.LogFormat) {
		return fmt.Errorf("--log-format: unknown log format: %s, supported values json, console", c.LogFormat)
	}
	if len(c.LogOutputs) > 1 && slices.Contains(c.LogOutputs, logging.Default) {
		return errors.New("--log-outputs: multi logoutput for \"default\" is not supported yet")
	}
	if len(c.LogOutputs) > 1 && slices.Contains(c.LogOutputs, logging.Journal) {
		return fmt.Errorf("--log-outputs: running with systemd/journal but other '--log-outputs' values (%q) are configured", c.LogOutputs)
	}
	if !c.EnableLogRotation {
		return nil
	}
	files := 0
	for _, o := range c.LogOutputs {
		if logging.IsFile(o) || o == logging.Journal { // as etcd counts
			files++
		}
	}
	if files > 1 || files == 0 && len(c.LogOutputs) < 2 {
		return errors.New("--log-outputs requires a single file path when --log-rotate-config-json is defined")
	}
	_, err := logging.ParseRotation(c.LogRotationConfigJSON)
	return err
}

// The values of Config.RPCServer.
const (
	RPCLean     = "lean"
	RPCStandard = "standard"
)

const minMemoryLimit = 256 << 20

func (c *Config) checkMemoryLimit() error {
	if c.MemoryLimit != 0 && c.MemoryLimit < minMemoryLimit {
		return fmt.Errorf("--memory-limit is %d bytes, and a member needs at least 256MiB: "+
			"write the size with a unit, such as 4GiB", c.MemoryLimit)
	}
	return nil
}
