package flags

import (
	"github.com/cairn-kv/cairn/internal/config"
)

// newTable returns all options, bound to the fields of a configuration. The values that the fields
// have now are the defaults. Options with an effect come first, in the order of the help text.
func newTable(c *config.Config) []*option {
	t := &table{}
	t.member(c)
	t.cluster(c)
	t.autopilot(&c.Autopilot)
	t.space(c)
	t.archive(&c.Archive)
	t.localHistory(c)
	t.limits(c)
	t.users(c)
	t.clientTLS(&c.ClientTLS)
	t.peerTLS(c)
	t.allTLS(c)
	t.logs(c)
	t.discovery(&c.Discovery)
	t.proxy(&c.Proxy)
	t.withoutEffect()
	t.formerNames(c)
	return t.options
}

func (t *table) member(c *config.Config) {
	t.group = "Member"
	t.add("name", text(&c.Name),
		"Name of this member. Each member of a cluster needs a name of its own.")
	t.add("data-dir", text(&c.DataDir),
		"Directory for the data. If not set: <name>.etcd in the working directory.")
	t.add("wal-dir", text(&c.WALDir),
		"Directory for the write-ahead log. If not set: inside the data directory.")
	t.add("memory-mlock", boolean(&c.MemoryLock),
		"Keep the memory of this process from being swapped to disk. Linux only.").
		formerly("experimental-memory-mlock")
	t.add("listen-client-urls", urls(&c.ListenClientURLs),
		"Addresses to listen on for clients.")
	t.add("listen-client-http-urls", optionalURLs(&c.ListenClientHTTPURLs),
		"Separate addresses for HTTP clients. --listen-client-urls then serves gRPC only.")
	t.add("advertise-client-urls", clientURLs(&c.AdvertiseClientURLs),
		"URLs under which clients reach this member. Required if --listen-client-urls is set.").
		defaultsTo(joinedURLs(c.ListenClientURLs))
	t.add("enable-v2", boolean(&c.EnableV2),
		"Serve the v2 API.")
	t.add("v2-mirror-prefix", optionalText(&c.V2MirrorPrefix),
		"Show the keys of the v2 API to v3 clients, below this prefix. An empty prefix removes them again.").
		checkedAlone()
	t.add("enable-grpc-gateway", boolean(&c.EnableGateway),
		"Serve the v3 API as JSON over HTTP.")
	t.add("console", text(&c.Console),
		"Serve the web console at /ui/. read-only leaves out all editing. "+
			"The console needs --enable-grpc-gateway.").typedInFile()
	t.add("cluster-name", text(&c.ClusterName),
		"Name of the cluster that the web console shows, such as prod-eu.")
	t.add("cluster-color", text(&c.ClusterColor),
		"Colour of the cluster in the web console: stone, blue, green, amber, red or purple.")
	t.add("cors", list(&c.CORS),
		"Origins of web pages that may call this member, such as https://console.example. "+
			"* allows all.")
	t.add("host-whitelist", list(&c.HostWhitelist),
		"More host names that HTTP clients may use to reach this member. * allows all.")
}

func (t *table) cluster(c *config.Config) {
	t.group = "Cluster"
	t.add("initial-cluster", initialCluster(c),
		"First members of the cluster, as name=url,name=url. If not set: only this member. "+
			"Used by the first start only.")
	t.add("initial-cluster-state", text(&c.InitialClusterState),
		"new: form a new cluster. existing: join a running cluster.").checkedAlone()
	t.add("initial-cluster-token", text(&c.InitialClusterToken),
		"Name of the cluster. Members with different tokens cannot form a cluster together.")
	t.add("listen-peer-urls", urls(&c.ListenPeerURLs),
		"Addresses to listen on for other members.")
	t.add("initial-advertise-peer-urls", peerURLs(&c.InitialAdvertisePeerURLs),
		"URLs under which other members reach this member. Used by the first start only.")
	t.add("cluster-secret-file", text(&c.ClusterSecretFile),
		"File with the secret that all members share; 'cairn secret new' makes one. Without a "+
			"secret or certificates, anyone who can reach a peer URL can change all data.")
	t.add("force-new-cluster", boolean(&c.ForceNewCluster),
		"Recover after most members are lost: remove all other members and keep all data. "+
			"Use it for one start only.")
	t.add("take-over", text(&c.TakeOver),
		"Set it for one start, and only if a member refuses to start and asks for it. That "+
			"happens after a take-over if an etcd has run on the data, if the directory member/ "+
			"was replaced, or if cairn's own data are missing. keep: go on with the data that "+
			"cairn has served. again: use the data in member/ instead, without the writes that "+
			"only cairn's own data have.")
	t.add("strict-reconfig-check", boolean(&c.StrictReconfigCheck),
		"Refuse to add or remove a member if that could cost the cluster its majority.")
	t.add("redirect-clients", boolean(&c.RedirectClients),
		"While this member cannot serve, refuse calls and end watches, so that clients retry on "+
			"other members.")
	t.add("max-learners", number(&c.MaxLearners),
		"Maximum number of learners in the cluster. Set it to the same value on all members.").
		formerly("experimental-max-learners")
	t.add("heartbeat-interval", milliseconds(&c.HeartbeatInterval),
		"Time between heartbeats of the leader, in milliseconds.")
	t.add("election-timeout", milliseconds(&c.ElectionTimeout),
		"Time without a heartbeat after which a follower starts an election, in milliseconds. "+
			"If it is not set, a majority may replace a silent leader earlier.")
	t.add("pre-vote", boolean(&c.PreVote),
		"Before an election, ask the other members whether this member can win it.")
	t.add("raft-read-timeout", duration(&c.RaftReadTimeout),
		"Close a connection from another member if no data arrive on it for this time.")
	t.add("raft-write-timeout", duration(&c.RaftWriteTimeout),
		"Close a connection to another member if that member accepts no data for this "+
			"time.")
	t.add("snapshot-catchup-entries", count(&c.SnapshotCatchupEntries, 64),
		"Number of log entries that a member may lack without needing a snapshot.").
		formerly("experimental-snapshot-catchup-entries", "experimental-snapshot-catch-up-entries")
	t.add("compact-hash-check-time", duration(&c.CompactHashCheckTime),
		"How often the leader checks that all members have applied the same writes.").
		formerly("experimental-compact-hash-check-time")
	t.add("corrupt-check-time", duration(&c.CorruptCheckTime),
		"How often the leader compares the current data of all members. At the same "+
			"interval, each member verifies its own files, also in a cluster of one member. "+
			"With 0, cairn chooses the interval: the larger the database, the longer the "+
			"interval.").
		formerly("experimental-corrupt-check-time")
	t.add("downgrade-check-time", duration(&c.DowngradeCheckTime),
		"How often to check whether a downgrade has finished.").
		formerly("experimental-downgrade-check-time")
	t.add("feature-gates", featureGates(c),
		"Feature gates of etcd, as name=true,name=false. InitialCorruptCheck, "+
			"CompactHashCheck and SetMemberLocalAddr have an effect.")
}

func (t *table) space(c *config.Config) {
	t.group = "Disk space and history"
	t.add("quota-backend-bytes", orSize(number(&c.QuotaBackendBytes), 1),
		"Maximum size of the database, in bytes or with a unit such as 8GiB. When it is reached, "+
			"writes fail. 0 means 2 GiB, a negative number no limit.")
	t.add("memory-limit", size(&c.MemoryLimit),
		"Memory that the member plans with, such as 8GiB. Values that do not fit are read from the disk. "+
			"0 means the limit of the container (cgroup), or else half of the machine's "+
			"memory, but at most GOMEMLIMIT.")
	t.add("auto-compaction-mode", text(&c.AutoCompactionMode),
		"Which old revisions of keys to delete automatically. periodic: all that are older than a "+
			"time. revision: all except the newest ones.")
	t.add("auto-compaction-retention", text(&c.AutoCompactionRetention),
		"Which revisions to keep: those of the last hours, or of a duration such as 30m or 7d "+
			"(periodic), or a number of revisions (revision). 0 keeps all.").typedInFile()
}

func (t *table) limits(c *config.Config) {
	t.group = "Limits of requests and connections"
	t.add("max-request-bytes", orSize(unsigned(&c.MaxRequestBytes), 1),
		"Maximum size of a request, in bytes or with a unit such as 4MiB.")
	t.add("max-txn-ops", unsigned(&c.MaxTxnOps),
		"Maximum number of operations in a transaction.")
	t.add("max-concurrent-streams", count(&c.MaxConcurrentStreams, 32),
		"Maximum number of concurrent gRPC streams on a connection.")
	t.add("rpc-server", text(&c.RPCServer),
		"Has no effect: cairn always uses its own gRPC server. The value standard logs a warning.")
	t.add("grpc-keepalive-min-time", duration(&c.KeepaliveMinTime),
		"Minimum time between pings from a gRPC client. Clients that ping more often are disconnected.")
	t.add("grpc-keepalive-interval", duration(&c.KeepaliveInterval),
		"Time between pings to an idle gRPC client.")
	t.add("grpc-keepalive-timeout", duration(&c.KeepaliveTimeout),
		"Close a connection if a ping is not answered within this time.")
	t.add("watch-progress-notify-interval", duration(&c.WatchProgressInterval),
		"Time between progress notifications on an idle watch.").
		formerly("experimental-watch-progress-notify-interval")
}

func (t *table) users(c *config.Config) {
	t.group = "Users and audit log"
	t.add("auth-token", text(&c.AuthToken),
		"Type of login tokens: simple, or jwt with options, such as "+
			"jwt,pub-key=a.pub,priv-key=a.pem,sign-method=RS256,ttl=10m.")
	t.add("auth-token-ttl", unsigned(&c.AuthTokenTTL),
		"Seconds after its last use until a simple token expires.")
	t.add("bcrypt-cost", unsigned(&c.BcryptCost),
		"Cost of hashing a password with bcrypt, from 4 to 31. Each step doubles the time.")
	t.add("audit-log", text(&c.AuditLog.File),
		"File that records who did what. If not set: no audit log.")
	t.add("audit-log-level", text(&c.AuditLog.Level),
		"What to record. admin: changes of users, roles and members, and backups. "+
			"writes: also writes of keys and leases. all: also reads.")
	t.add("audit-log-max-size", orSize(number(&c.AuditLog.MaxSize), 1<<20),
		"Rotate the audit log when it reaches this size, in MiB or with a unit such as 1GiB.")
	t.add("audit-log-max-backups", number(&c.AuditLog.MaxBackups),
		"Number of rotated audit logs to keep.")
	t.add("audit-log-max-age", number(&c.AuditLog.MaxAge),
		"Days to keep rotated audit logs. 0 means no limit.")
	t.add("audit-log-compress", boolean(&c.AuditLog.Compress),
		"Compress rotated audit logs with gzip.")
}

func (t *table) clientTLS(c *config.TLSConfig) {
	t.group = "TLS for clients"
	t.add("cert-file", text(&c.CertFile),
		"TLS certificate that clients see, as a PEM file.").
		in("client-transport-security", "cert-file")
	t.add("key-file", text(&c.KeyFile),
		"Private key of --cert-file.").
		in("client-transport-security", "key-file")
	t.add("client-cert-auth", boolean(&c.ClientCertAuth),
		"Require a certificate from clients. Its common name (CN) is the name of the user.").
		in("client-transport-security", "client-cert-auth")
	t.add("trusted-ca-file", text(&c.TrustedCAFile),
		"CA certificates for client certificates. If set, clients must show a certificate from one "+
			"of these CAs.").
		in("client-transport-security", "trusted-ca-file")
	t.add("client-cert-allowed-cn", commonNames(&c.AllowedCNs),
		"Accept only client certificates whose common name (CN) is in this list.").
		in("client-transport-security", "allowed-cn")
	t.add("client-cert-allowed-hostname", list(&c.AllowedHostnames),
		"Accept only client certificates for a host name in this list.").
		in("client-transport-security", "allowed-hostname")
	t.add("client-crl-file", text(&c.CRLFile),
		"List of revoked client certificates (CRL).").
		in("client-transport-security", "client-crl-file")
	t.add("client-cert-file", text(&c.ClientCertFile),
		"Certificate that a proxy shows to members. If not set: --cert-file.").
		in("client-transport-security", "client-cert-file")
	t.add("client-key-file", text(&c.ClientKeyFile),
		"Private key of --client-cert-file.").
		in("client-transport-security", "client-key-file")
	t.add("auto-tls", boolean(&c.AutoTLS),
		"Create a self-signed certificate for clients if --cert-file is not set.").
		in("client-transport-security", "auto-tls")
}

func (t *table) peerTLS(all *config.Config) {
	c := &all.PeerTLS
	t.group = "TLS between members"
	t.add("peer-cert-file", text(&c.CertFile),
		"TLS certificate that other members see, as a PEM file.").
		in("peer-transport-security", "cert-file")
	t.add("peer-key-file", text(&c.KeyFile),
		"Private key of --peer-cert-file.").
		in("peer-transport-security", "key-file")
	t.add("peer-client-cert-auth", boolean(&c.ClientCertAuth),
		"Require a certificate from other members.").
		in("peer-transport-security", "client-cert-auth")
	t.add("peer-trusted-ca-file", text(&c.TrustedCAFile),
		"CA certificates for the certificates of members. If set, other members must show a "+
			"certificate from one of these CAs.").
		in("peer-transport-security", "trusted-ca-file")
	t.add("peer-cert-allowed-cn", commonNames(&c.AllowedCNs),
		"Accept only members whose certificate has a common name (CN) in this list.").
		in("peer-transport-security", "allowed-cn")
	t.add("peer-cert-allowed-hostname", list(&c.AllowedHostnames),
		"Accept only members whose certificate is for a host name in this list.").
		in("peer-transport-security", "allowed-hostname")
	t.add("peer-skip-client-san-verification", boolean(&c.SkipClientSANVerification),
		"Do not check that a member connects from an address that its certificate names.").
		in("peer-transport-security", "skip-client-san-verification").
		formerly("experimental-peer-skip-client-san-verification")
	t.add("peer-crl-file", text(&c.CRLFile),
		"List of revoked certificates of members (CRL).").
		in("peer-transport-security", "crl-file")
	t.add("peer-client-cert-file", text(&c.ClientCertFile),
		"Certificate for connections to other members. If not set: --peer-cert-file.").
		in("peer-transport-security", "client-cert-file")
	t.add("peer-client-key-file", text(&c.ClientKeyFile),
		"Private key of --peer-client-cert-file.").
		in("peer-transport-security", "client-key-file")
	t.add("peer-auto-tls", boolean(&c.AutoTLS),
		"Create a self-signed certificate for members if --peer-cert-file is not set.").
		in("peer-transport-security", "auto-tls")
}

func (t *table) allTLS(c *config.Config) {
	t.group = "TLS for clients and members"
	t.add("tls-min-version", text(&c.TLSMinVersion),
		"Lowest version of TLS to accept: TLS1.2 or TLS1.3.")
	t.add("tls-max-version", text(&c.TLSMaxVersion),
		"Highest version of TLS to accept: TLS1.2 or TLS1.3. If not set: no limit.")
	t.add("cipher-suites", list(&c.CipherSuites),
		"Cipher suites of TLS 1.2, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, separated by commas. "+
			"If not set: all that are secure.")
	t.add("self-signed-cert-validity", unsigned(&c.SelfSignedCertValidity),
		"Years until the certificates of --auto-tls and --peer-auto-tls expire.")
}

func (t *table) logs(c *config.Config) {
	t.group = "Logs, metrics and health checks"
	t.add("log-level", text(&c.LogLevel),
		"Lowest level of log lines to write: debug, info, warn, error, panic or fatal.")
	t.add("log-format", text(&c.LogFormat),
		"Format of the log: json or console. If not set: short lines on a terminal, json elsewhere.")
	t.add("log-outputs", list(&c.LogOutputs),
		"Where to write the log: stderr, stdout, systemd/journal or files, separated by commas. "+
			"default means stderr.")
	t.add("enable-log-rotation", boolean(&c.EnableLogRotation),
		"Start a new log file when the log file is full. Needs exactly one file in --log-outputs.")
	t.add("log-rotation-config-json", text(&c.LogRotationConfigJSON),
		"When to rotate the log file (maxsize, in MiB) and which old files to keep: maxbackups files, "+
			"maxage days, 0 for all. localtime is for the names of old files, compress for gzip.")
	t.add("logger", logger(c),
		"Log library of etcd: zap or capnslog. If it is set, the log is json on a terminal, too.")
	t.add("warning-unary-request-duration", duration(&c.WarningUnaryRequestDuration),
		"Log a warning when a request takes longer than this.").
		formerly("experimental-warning-unary-request-duration")
	t.add("warning-apply-duration", duration(&c.WarningApplyDuration),
		"Log a warning when applying up to 100 log entries takes longer than this.").
		formerly("experimental-warning-apply-duration")
	t.add("listen-metrics-urls", optionalURLs(&c.ListenMetricsURLs),
		"More addresses to listen on. They serve only /metrics and health checks.")
	t.add("metrics", text(&c.Metrics),
		"Metrics to serve: basic, or extensive, which adds histograms of the duration of calls.")
	t.add("metrics-prefixes", number(&c.MetricsPrefixes),
		"Number of key prefixes whose sizes and rates appear in the metrics, at most 500. "+
			"The largest prefixes are chosen. It also adds each service, job and queue by name. "+
			"Everybody who reaches /metrics then sees these names.")
	t.add("inspect", boolean(&c.Inspect),
		"Record rates, growth and events in memory, for `cairn top` and the web console. "+
			"With false, the member records none of these, so both lack them.")
	t.add("enable-pprof", boolean(&c.EnablePprof),
		"Serve Go profiles under /debug/pprof.")
	tracing := &c.Tracing
	add := func(name string, v value, help string) {
		t.add(name, v, help).formerly("experimental-" + name)
	}
	add("enable-distributed-tracing", boolean(&tracing.Enabled),
		"Send traces of gRPC calls to an OpenTelemetry collector.")
	add("distributed-tracing-address", text(&tracing.Address),
		"Host and port of the collector. It must accept OTLP over gRPC without TLS.")
	add("distributed-tracing-service-name", text(&tracing.ServiceName),
		"Name of the service in each trace.")
	add("distributed-tracing-instance-id", text(&tracing.InstanceID),
		"ID of this member in each trace. If not set: none.")
	add("distributed-tracing-sampling-rate", number(&tracing.SamplingRate),
		"How many of a million calls are traced. Calls whose client traces them are always traced.")
}

func (t *table) discovery(c *config.DiscoveryConfig) {
	t.group = "Discovery of the first members"
	t.add("discovery-srv", text(&c.SRV),
		"DNS domain whose SRV records list the first members.")
	t.add("discovery-srv-name", text(&c.SRVName),
		"Suffix of the service name in the SRV records.")
	t.add("discovery-token", text(&c.Token),
		"Token for discovery with the v3 API: the first members register under it in another cluster.").
		in("discovery-config", "token")
	t.add("discovery-endpoints", endpoints(&c.Endpoints),
		"Endpoints of the cluster that has the --discovery-token.").
		in("discovery-config", "client", "endpoints")
	t.add("discovery-dial-timeout", duration(&c.DialTimeout),
		"Timeout for connecting to --discovery-endpoints.").
		in("discovery-config", "client", "dial-timeout")
	t.add("discovery-request-timeout", duration(&c.RequestTimeout),
		"Timeout for a request to --discovery-endpoints.").
		in("discovery-config", "client", "request-timeout")
	t.add("discovery-keepalive-time", duration(&c.KeepaliveTime),
		"Time between pings to --discovery-endpoints.").
		in("discovery-config", "client", "keepalive-time")
	t.add("discovery-keepalive-timeout", duration(&c.KeepaliveTimeout),
		"Timeout for the answer to a ping to --discovery-endpoints.").
		in("discovery-config", "client", "keepalive-timeout")
	t.add("discovery-insecure-transport", boolean(&c.Insecure),
		"Connect to --discovery-endpoints without TLS, unless a certificate is set.").
		in("discovery-config", "client", "secure", "insecure-transport")
	t.add("discovery-insecure-skip-tls-verify", boolean(&c.SkipVerify),
		"Do not check the certificate of --discovery-endpoints.").
		in("discovery-config", "client", "secure", "insecure-skip-tls-verify")
	t.add("discovery-cert", text(&c.Cert),
		"Client certificate for --discovery-endpoints.").
		in("discovery-config", "client", "secure", "cert")
	t.add("discovery-key", text(&c.Key),
		"Private key of --discovery-cert.").
		in("discovery-config", "client", "secure", "key")
	t.add("discovery-cacert", text(&c.CACert),
		"CA certificate for --discovery-endpoints.").
		in("discovery-config", "client", "secure", "cacert")
	t.add("discovery-user", text(&c.User),
		"User for --discovery-endpoints, as name or name:password.").
		in("discovery-config", "client", "auth", "username")
	t.add("discovery-password", text(&c.Password),
		"Password of --discovery-user.").
		in("discovery-config", "client", "auth", "password")
	t.add("discovery", text(&c.URL),
		"URL for discovery with the v2 API, such as https://discovery.example/TOKEN: the first members "+
			"register there.")
	t.add("discovery-proxy", text(&c.Proxy),
		"HTTP proxy for requests to --discovery.")
	t.add("discovery-fallback", text(&c.Fallback),
		"What to do if the cluster of --discovery already has all its members: exit, or become a proxy "+
			"(proxy). If not set: proxy.").checkedAlone()
}

func (t *table) proxy(c *config.ProxyConfig) {
	t.group = "Proxy instead of a member"
	t.add("proxy", proxyMode(&c.Mode),
		"on: run no member, only forward requests to members. readonly: forward only reads. "+
			"off: run a member.").checkedAlone()
	t.add("proxy-failure-wait", milliseconds(&c.FailureWait),
		"How long to avoid a member after a request to it failed, in milliseconds.")
	t.add("proxy-refresh-interval", milliseconds(&c.RefreshInterval),
		"How often to refresh the list of members, in milliseconds.")
	t.add("proxy-dial-timeout", milliseconds(&c.DialTimeout),
		"Timeout for connecting to a member, in milliseconds. 0 means none.")
	t.add("proxy-write-timeout", milliseconds(&c.WriteTimeout),
		"Timeout for each write to a member, in milliseconds. 0 means none.")
	t.add("proxy-read-timeout", milliseconds(&c.ReadTimeout),
		"Timeout for each read from a member, in milliseconds. 0 means none. "+
			"Any other value ends watches that are idle for longer.")
}
