// Package config has the settings of a member, their defaults and their checks. The fields are
// public API: package cairn exports the types. An option is checked in only one place.
package config

import (
	"log/slog"
	"net/url"
	"time"

	"github.com/cairn-kv/cairn/console"
	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
)

// Config describes a member. Begin with Default and change the fields that differ.
// docs/guide/configuration.md explains the flags of the command line, which set the same fields.
type Config struct {
	// Name of the member. It is unique in the cluster.
	Name string
	// DataDir is the directory of the data. If empty: <Name>.etcd in the working directory.
	DataDir string
	// WALDir is the directory of the write-ahead log. If empty: inside DataDir.
	WALDir string

	// ListenClientURLs are the addresses that the member serves clients on.
	ListenClientURLs []url.URL
	// ListenClientHTTPURLs moves HTTP clients to addresses of their own. If there are any,
	// ListenClientURLs serve only gRPC.
	ListenClientHTTPURLs []url.URL
	// ListenPeerURLs are the addresses that the member serves other members on.
	ListenPeerURLs []url.URL
	// ListenMetricsURLs are more addresses, which serve only /metrics and health checks.
	ListenMetricsURLs []url.URL
	// AdvertiseClientURLs are the URLs under which clients reach the member. If empty:
	// ListenClientURLs.
	AdvertiseClientURLs []url.URL
	// InitialAdvertisePeerURLs are the peer URLs with which the member enters its cluster.
	InitialAdvertisePeerURLs []url.URL

	// InitialCluster lists the first members as "name=url,name=url". Only the first start reads
	// it. If it is empty and Discovery is not used, this member is the only one.
	InitialCluster string
	// InitialClusterToken distinguishes clusters whose members have the same names and URLs.
	InitialClusterToken string
	// InitialClusterState is "new" to form a cluster, "existing" to join one that runs.
	InitialClusterState string
	// RequireInitialCluster makes the first start fail if InitialCluster is empty and Discovery is
	// not used. The flag --initial-cluster= with an empty value sets it.
	RequireInitialCluster bool
	// Discovery finds the first members if InitialCluster does not list them.
	Discovery DiscoveryConfig
	// ForceNewCluster removes all other members from the cluster and keeps all data. It is for
	// one start after the majority of the members was lost. Start refuses it while a majority
	// answers, and ignores it if the last start had it, too.
	ForceNewCluster bool
	// TakeOver says what to do if there are two versions of the data after a take-over, because an
	// etcd has run on its data or member/ was replaced: "keep" the data that this member has
	// served, or use the other ones "again". If it is empty, Start returns an error.
	TakeOver string
	// StrictReconfigCheck rejects changes of members that would cost the cluster its majority.
	StrictReconfigCheck bool
	// RedirectClients lets a member that cannot serve send its clients to other members.
	RedirectClients bool
	// MaxLearners is the largest number of learners in the cluster. All members must have the same
	// value.
	MaxLearners int

	// HeartbeatInterval is the time between two heartbeats of the leader.
	HeartbeatInterval time.Duration
	// ElectionTimeout is how long a follower waits for the leader before it starts an election.
	// With the default value, a majority may replace a silent leader earlier.
	ElectionTimeout time.Duration
	// FixedElectionTimeout makes a follower wait for the whole ElectionTimeout, even if that has
	// its default value. The option --election-timeout sets it.
	FixedElectionTimeout bool
	// PreVote asks the other members whether an election can be won before it starts.
	PreVote bool
	// SnapshotCatchupEntries is the number of log entries that a member gets without a snapshot.
	SnapshotCatchupEntries uint64

	// RaftReadTimeout is how long a connection from another member may bring nothing before it is
	// closed.
	RaftReadTimeout time.Duration
	// RaftWriteTimeout is how long a connection to another member may take nothing before it is
	// closed.
	RaftWriteTimeout time.Duration
	// SetMemberLocalAddr connects to other members from the first address in
	// InitialAdvertisePeerURLs that is not a loopback address.
	SetMemberLocalAddr bool
	// MemoryLock keeps the memory of the process from being swapped to disk.
	MemoryLock bool

	// CompactHashCheck lets the leader compare the data of all members regularly.
	CompactHashCheck bool
	// CompactHashCheckTime is the time between two such comparisons.
	CompactHashCheckTime time.Duration
	// CorruptCheckTime is the time between two comparisons of the present data of all members.
	// With 0, it follows the size of the database.
	CorruptCheckTime time.Duration
	// InitialCorruptCheckMaxBytes is the size in bytes up to which a member compares its database
	// with those of the other members before it serves clients. If negative: it never does. See
	// --feature-gates.
	InitialCorruptCheckMaxBytes int64
	// DowngradeCheckTime is the time between two checks whether a downgrade has finished.
	DowngradeCheckTime time.Duration

	// WarningApplyDuration is how long the member may take to apply log entries before it logs a
	// warning.
	WarningApplyDuration time.Duration
	// WarningUnaryRequestDuration is the same for a request of a client.
	WarningUnaryRequestDuration time.Duration

	// QuotaBackendBytes is the largest size of the database. If 0: 2 GiB. If negative: no limit.
	QuotaBackendBytes int64
	// MemoryLimit is the memory in bytes that the member plans with. Values that do not fit are
	// read from the disk. If 0: the limit of the cgroup, or else half of the machine's memory, and
	// at most GOMEMLIMIT.
	MemoryLimit int64
	// AutoCompactionMode is "periodic" to keep the history of a time, "revision" to keep a number
	// of revisions.
	AutoCompactionMode string
	// AutoCompactionRetention is the history to keep: hours or a duration such as "30m", or a
	// number of revisions. "0" keeps the whole history.
	AutoCompactionRetention string

	// MaxTxnOps is the largest number of operations in a transaction.
	MaxTxnOps int
	// MaxRequestBytes is the largest size of a request.
	MaxRequestBytes int
	// MaxConcurrentStreams is the largest number of concurrent gRPC streams on a connection.
	MaxConcurrentStreams uint32
	// RPCServer is "lean" or "standard". It has no effect: there is one gRPC server.
	RPCServer string
	// KeepaliveMinTime is the shortest time between two pings that a gRPC client may send.
	KeepaliveMinTime time.Duration
	// KeepaliveInterval is the time between two pings to an idle gRPC client.
	KeepaliveInterval time.Duration
	// KeepaliveTimeout is how long a gRPC client may take to answer a ping.
	KeepaliveTimeout time.Duration
	// WatchProgressInterval is the time between two progress notifications on an idle watch.
	WatchProgressInterval time.Duration

	// EnableV2 serves the v2 API.
	EnableV2 bool
	// V2MirrorPrefix shows the keys of the v2 API to v3 clients, below this prefix. The whole
	// cluster has one setting: nil does not change it, and an empty prefix ends the mirror.
	V2MirrorPrefix *string
	// EnableGateway serves the v3 API as JSON over HTTP.
	EnableGateway bool
	// Inspect records rates, growth and events in memory, for "cairn top" and the web console.
	Inspect bool
	// CORS lists the web sites whose pages may call the member. "*" allows all.
	CORS []string
	// HostWhitelist lists more host names that HTTP clients may use for the member. "*" allows all.
	HostWhitelist []string
	// Console serves the web console: "true", "read-only" without editing, or "false".
	Console string
	// ClusterName is the name of the cluster that people see in the console.
	ClusterName string
	// ClusterColor is the colour of the cluster in the console, such as "red" for production.
	ClusterColor string

	// AuthToken is the kind of login tokens: "simple", or "jwt" with its options.
	AuthToken string
	// AuthTokenTTL is the time, in seconds, that a simple token lives after its last use.
	AuthTokenTTL int
	// BcryptCost is the cost of hashing a password.
	BcryptCost int
	// RootPassword, if it is set, makes a member that starts turn authentication on before it
	// serves clients. If there is no user root, it creates one with this password.
	RootPassword string
	// RootPasswordFile stands for an empty RootPassword. A member reads the file only if it has to
	// turn authentication on, and waits until it can.
	RootPasswordFile string
	// AuditLog configures the log of all calls.
	AuditLog AuditConfig
	// Archive configures the archive.
	Archive ArchiveConfig
	// Autopilot configures the changes of members that need no operator.
	Autopilot AutopilotConfig
	// HistoryKeep is how long the member keeps changes beyond compaction. 0 turns that off.
	HistoryKeep time.Duration
	// Tracing configures traces of gRPC calls.
	Tracing TracingConfig

	// ClientTLS is TLS between the member and its clients.
	ClientTLS TLSConfig
	// PeerTLS is TLS between members.
	PeerTLS TLSConfig
	// CipherSuites lists the cipher suites of TLS 1.2. If empty: Go's choice.
	CipherSuites []string
	// TLSMinVersion is "TLS1.2" or "TLS1.3".
	TLSMinVersion string
	// TLSMaxVersion is "TLS1.2" or "TLS1.3". If empty: no limit.
	TLSMaxVersion string
	// SelfSignedCertValidity is how many years the certificates of AutoTLS are valid.
	SelfSignedCertValidity int
	// ClusterSecretFile names a file with the secret that all members share.
	ClusterSecretFile string
	// ClusterSecret is the secret itself. At most one of the two is set.
	ClusterSecret string

	// Logger receives the log. If nil, Start opens the log that the fields below describe.
	Logger *slog.Logger
	// LoggerLevel is the level of Logger. If it is set, clients may change it with a PUT
	// to /config/local/log.
	LoggerLevel *slog.LevelVar
	// LogLevel is "debug", "info", "warn", "error", "panic" or "fatal".
	LogLevel string
	// LogFormat is "json" or "console". If empty: short lines on a terminal, JSON elsewhere.
	LogFormat string
	// LogOutputs lists "stderr", "stdout", "systemd/journal" and names of files. "default" is
	// stderr.
	LogOutputs []string
	// EnableLogRotation rotates the one file of LogOutputs when it is full.
	EnableLogRotation bool
	// LogRotationConfigJSON says when to rotate the file, and how many old files to keep.
	LogRotationConfigJSON string
	// Metrics is "basic", or "extensive" for histograms of the duration of calls.
	Metrics string
	// MetricsPrefixes is the number of the largest prefixes that have metrics. Their names are
	// then public: /metrics needs no user.
	MetricsPrefixes int
	// EnablePprof serves profiles under /debug/pprof.
	EnablePprof bool

	// Proxy is for StartProxy.
	Proxy ProxyConfig

	replaced []string // a warning for each value that Validate has replaced
	env      Env

	keepsOpenStore    bool
	advertisesDefault bool
	formerDataDirs    []string
}

// DiscoveryConfig says where a member without data finds the first members of its cluster: in DNS
// (SRV), at a URL of the v2 discovery protocol (URL), or in another cluster (Token and Endpoints).
type DiscoveryConfig = bootstrap.Discovery

// TLSConfig names the files of TLS on one side of a member, and says which certificates it accepts.
type TLSConfig struct {
	// CertFile is the certificate that the member serves with.
	CertFile string
	// KeyFile is the private key of CertFile.
	KeyFile string
	// ClientCertFile is the certificate that the member shows when it connects. If empty: CertFile.
	ClientCertFile string
	// ClientKeyFile is the private key of ClientCertFile.
	ClientKeyFile string
	// TrustedCAFile has the CA certificates for checking the certificates of the other side. If it
	// is set, the other side must have a certificate.
	TrustedCAFile string
	// CRLFile lists revoked certificates.
	CRLFile string
	// ClientCertAuth requires a certificate from the other side. For clients, its common name (CN)
	// is the name of the user.
	ClientCertAuth bool
	// AutoTLS serves with a self-signed certificate if CertFile and KeyFile are empty.
	AutoTLS bool
	// AllowedCNs accepts only certificates with one of these common names.
	AllowedCNs []string
	// AllowedHostnames accepts only certificates for one of these host names.
	AllowedHostnames []string
	// SkipClientSANVerification does not compare the address of a member with its certificate.
	SkipClientSANVerification bool
}

// AuditConfig configures the audit log: it records who called, and what the call did.
type AuditConfig struct {
	// File is the file of the audit log. If empty: none.
	File string
	// Level is "admin" for changes of users, roles and members, and backups; "writes" for writes of
	// keys and leases as well; "all" for reads as well.
	Level string
	// MaxSize is the size, in MiB, at which the file is rotated.
	MaxSize int
	// MaxBackups is the number of rotated files to keep.
	MaxBackups int
	// MaxAge is the number of days to keep rotated files. If 0: no limit.
	MaxAge int
	// Compress compresses rotated files with gzip.
	Compress bool
}

// TracingConfig configures traces of gRPC calls, which go to an OpenTelemetry collector.
type TracingConfig struct {
	Enabled bool
	// Address is the host and port of the collector. It must accept OTLP over gRPC without TLS.
	Address string
	// ServiceName and InstanceID are in each trace. An empty InstanceID is left out.
	ServiceName string
	InstanceID  string
	// SamplingRate is how many of a million calls are traced. Calls whose client traces them are
	// always traced.
	SamplingRate int
}

// ProxyConfig is for StartProxy, which forwards requests to members instead of running one.
type ProxyConfig struct {
	// Mode is "on" to forward all requests, "readonly" to forward reads, "off" to run a member.
	Mode string
	// FailureWait is how long the proxy sends no requests to a member that has failed.
	FailureWait time.Duration
	// RefreshInterval is the time between two requests for the list of members.
	RefreshInterval time.Duration
	// DialTimeout limits the time to connect to a member. If 0: no limit.
	DialTimeout time.Duration
	// WriteTimeout limits each write to a member. If 0: no limit.
	WriteTimeout time.Duration
	// ReadTimeout limits each read from a member. If 0: no limit. A limit ends long polls.
	ReadTimeout time.Duration
}

// Default returns etcd's defaults: a cluster of one member, on localhost.
func Default() Config {
	return Config{
		Name:                     "default",
		ListenClientURLs:         []url.URL{{Scheme: "http", Host: "localhost:2379"}},
		ListenPeerURLs:           []url.URL{{Scheme: "http", Host: "localhost:2380"}},
		InitialAdvertisePeerURLs: []url.URL{{Scheme: "http", Host: "localhost:2380"}},
		InitialClusterToken:      "etcd-cluster",
		InitialClusterState:      ClusterNew,
		Discovery: DiscoveryConfig{
			DialTimeout:      2 * time.Second,
			RequestTimeout:   5 * time.Second,
			KeepaliveTime:    2 * time.Second,
			KeepaliveTimeout: 6 * time.Second,
			Insecure:         true,
		},
		StrictReconfigCheck: true,
		RedirectClients:     true,
		MaxLearners:         1,

		HeartbeatInterval:      100 * time.Millisecond,
		ElectionTimeout:        time.Second,
		PreVote:                true,
		SnapshotCatchupEntries: 5000,

		RaftReadTimeout:  5 * time.Second,
		RaftWriteTimeout: 5 * time.Second,

		CompactHashCheck:            true,
		CompactHashCheckTime:        time.Minute,
		InitialCorruptCheckMaxBytes: 1 << 30,
		DowngradeCheckTime:          5 * time.Second,
		WarningApplyDuration:        100 * time.Millisecond,
		WarningUnaryRequestDuration: 300 * time.Millisecond,

		QuotaBackendBytes:       defaultQuota,
		AutoCompactionMode:      "periodic",
		AutoCompactionRetention: "0",

		MaxTxnOps:             128,
		MaxRequestBytes:       1.5 * 1024 * 1024,
		MaxConcurrentStreams:  100_000,
		RPCServer:             RPCLean,
		KeepaliveMinTime:      5 * time.Second,
		KeepaliveInterval:     2 * time.Hour,
		KeepaliveTimeout:      20 * time.Second,
		WatchProgressInterval: 10 * time.Minute,

		EnableV2:      true,
		EnableGateway: true,
		Inspect:       true,
		Console:       console.On,

		AuthToken:    "simple",
		AuthTokenTTL: 300,
		BcryptCost:   10,
		Autopilot:    AutopilotConfig{ReplaceAfter: 10 * time.Minute},
		Archive:      ArchiveConfig{Keep: 7 * 24 * time.Hour, Every: time.Second},
		AuditLog: AuditConfig{
			Level:      "writes",
			MaxSize:    100,
			MaxBackups: 10,
		},

		Tracing: TracingConfig{
			Address:     "localhost:4317",
			ServiceName: "etcd",
		},

		TLSMinVersion:          "TLS1.2",
		SelfSignedCertValidity: 1,

		LogLevel:              "info",
		LogOutputs:            []string{logging.Default},
		LogRotationConfigJSON: logging.DefaultRotation,
		Metrics:               "basic",

		Proxy: ProxyConfig{
			Mode:            ProxyOff,
			FailureWait:     5 * time.Second,
			RefreshInterval: 30 * time.Second,
			DialTimeout:     time.Second,
			WriteTimeout:    5 * time.Second,
		},
	}
}

const defaultQuota = 2 << 30

// ConsoleConfig returns the settings of the web console.
func (c *Config) ConsoleConfig() console.Config {
	return console.Config{
		Mode: c.Console, Name: c.ClusterName, Color: c.ClusterColor, V2: c.EnableV2,
		Certificates: c.ClientTLS.ClientCertAuth,
	}
}

// SelfSigns reports whether the member makes its own certificate.
func SelfSigns(t *TLSConfig) bool { return t.AutoTLS && t.CertFile == "" && t.KeyFile == "" }
