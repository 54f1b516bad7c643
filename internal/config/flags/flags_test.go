package flags

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
)

func parse(args ...string) (*Options, error) { return Parse(args, nil, io.Discard) }

// check does what the program does before it starts a member.
func check(args, environ []string) (*Options, error) {
	o, err := Parse(args, environ, io.Discard)
	if err == nil {
		err = o.Config.Validate()
	}
	return o, err
}

// logged returns the lines that the options write to the log.
func (o *Options) logged() string {
	var b strings.Builder
	o.Log(slog.New(slog.NewTextHandler(&b, nil)))
	return b.String()
}

func TestEveryOptionTakesItsDefault(t *testing.T) {
	c := config.Default()
	seen := map[string]bool{}
	for _, o := range newTable(&c) {
		require.False(t, seen[o.name], "%s is there twice", o.name)
		seen[o.name] = true
		if o.def == "" {
			continue
		}
		_, err := check([]string{"--" + o.name + "=" + o.def, "--advertise-client-urls=http://localhost:2379"}, nil)
		require.NoError(t, err, o.name)
		env := []string{o.variable() + "=" + o.def}
		if o.name == "listen-client-urls" {
			env = append(env, "ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379")
		}
		_, err = check(nil, env)
		require.NoError(t, err, o.name)
	}
}

// A flag that is a switch in etcd does not swallow what follows it.
func TestSwitchesTakeNoArgument(t *testing.T) {
	for _, name := range []string{
		"pre-vote", "strict-reconfig-check", "initial-election-tick-advance", "force-new-cluster",
		"enable-grpc-gateway", "enable-pprof", "memory-mlock", "socket-reuse-address",
		"experimental-initial-corrupt-check", "discovery-insecure-transport", "snapshot", "v",
		"peer-skip-client-san-verification", "client-cert-auth", "peer-client-cert-auth",
		"auto-tls", "peer-auto-tls", "enable-distributed-tracing", "unsafe-no-fsync",
		"socket-reuse-port", "debug",
	} {
		o, err := parse("--"+name, "--data-dir", "X")
		require.NoError(t, err, name)
		require.Equal(t, "X", o.Config.DataDir, name)
	}
}

// A command line that cannot be read is a UsageError, for which the program ends with 2. For all
// other errors it ends with 1.
func TestWhatIsRefused(t *testing.T) {
	const advertise = "--advertise-client-urls=http://localhost:1"
	for _, c := range []struct {
		args  string
		usage bool
		want  string
	}{
		{"--nope", true, "flag provided but not defined: -nope"},
		{"--name", true, "flag needs an argument: -name"},
		{"stray", false, `"stray" is not a valid flag`},
		{"--pre-vote false", false, `"false" is not a valid flag`},
		{"--quota-backend-bytes=much", true, "a whole number is expected"},
		{"--quota-backend-bytes=9223372036854775808", true, "a whole number is expected"},
		{"--max-txn-ops=many", true, "a whole number is expected"},
		{"--max-concurrent-streams=-1", true, "a whole number from 0 to 4294967295 is expected"},
		{"--heartbeat-interval=100ms", true, "a whole number from 0 to 2147483647 is expected"},
		{"--grpc-keepalive-interval=5", true, "a duration such as 10m or 100ms is expected"},
		{"--warning-apply-duration=soon", true, "a duration such as 10m or 100ms is expected"},
		{"--snapshot-count=x", true, "a whole number is expected"},
		{"--initial-cluster-state=old", true, `unexpected clusterState "old"`},
		{"--feature-gates=Wings=true", true, "unrecognized feature gate: Wings"},
		{"--feature-gates=AllBeta=often", true, "true or false is expected"},
		{"--feature-gates=LeaseCheckpointPersist=true", false, "requires enabling feature gate LeaseCheckpoint"},
		{"--logger=glog", true, `unknown logger option "glog"`},
		{"--log-level=loud", false, `unrecognized level: "loud", supported values debug, info, warn, error, panic, fatal`},
		{"--metrics-prefixes=501", false, "--metrics-prefixes must be from 0 to 500"},
		{"--log-format=xml", false, "unknown log format: xml, supported values json, console"},
		{"--log-outputs=default,stdout", false, `multi logoutput for "default" is not supported yet`},
		{"--enable-log-rotation", false, "--log-outputs requires a single file path when --log-rotate-config-json is defined"},
		{"--enable-log-rotation --log-outputs=stderr", false, "--log-outputs requires a single file path when"},
		{"--enable-log-rotation --log-outputs=a,b", false, "--log-outputs requires a single file path when"},
		{"--enable-log-rotation --log-outputs=a --log-rotation-config-json={", false, "improperly formatted log rotation config: unexpected end of JSON input"},
		{"--enable-log-rotation --log-outputs=a --log-rotation-config-json=", false, "improperly formatted log rotation config: "},
		{"--enable-log-rotation --log-outputs=a --log-rotation-config-json={\"maxsize\":\"1\"}", false, "invalid log rotation config: json: cannot unmarshal string"},
		{"--audit-log-level=loud", false, `--audit-log-level: unknown level "loud"`},
		{"--audit-log-max-backups=0", false, "--audit-log-max-backups must be >0 (set to 0)"},
		{"--audit-log-max-size=0", false, "--audit-log-max-size must be >0 (set to 0)"},
		{"--enable-distributed-tracing --distributed-tracing-sampling-rate=2000000", false,
			"--distributed-tracing-sampling-rate must be from 0 to 1000000 (set to 2000000)"},
		{"--audit-log-max-age=-1", false, "--audit-log-max-age must not be negative (set to -1)"},
		{"--log-outputs=systemd/journal,stdout", false, "systemd/journal but other '--log-outputs' values"},

		{"--listen-client-urls=localhost:2379", true, "URL scheme must be http, https, unix, or unixs"},
		{"--listen-client-urls=127.0.0.1:2379", true, "first path segment in URL cannot contain colon"},
		{"--listen-client-urls=http://127.0.0.1", true, `does not have the form "host:port"`},
		{"--initial-advertise-peer-urls=http://127.0.0.1:", true, `does not have the form "host:port"`},
		{"--listen-client-urls=http://127.0.0.1:http", true, "invalid port"},
		{"--listen-client-urls=http://127.0.0.1:70000", true, "URL port must be at most 65535"},
		{"--listen-client-urls=http://127.0.0.1:1/v3", true, "URL must not contain a path"},
		{"--listen-client-urls=ftp://127.0.0.1:1", true, "URL scheme must be http, https, unix, or unixs"},
		{"--listen-client-urls=unix://", true, "has no socket name"},
		{"--listen-client-urls=http://127.0.0.1:1,", true, "URL scheme must be http, https, unix, or unixs"},
		{"--listen-client-urls=http://example.com:1 " + advertise, false, "expected IP in URL for binding (http://example.com:1)"},
		{"--listen-client-urls=http://:1 " + advertise, false, "expected IP in URL for binding (http://:1)"},
		{"--listen-peer-urls=http://example.com:1", false, "--listen-peer-urls: expected IP in URL for binding"},
		{"--listen-metrics-urls=http://example.com:1", false, "--listen-metrics-urls: expected IP in URL for binding"},
		{"--listen-client-urls=https://127.0.0.1:1 " + advertise, false, "TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1 with HTTPS scheme"},
		{"--listen-client-urls=unixs://x --cert-file=c " + advertise, false, "must be provided for client url unixs://x"},
		{"--listen-peer-urls=https://127.0.0.1:1 --key-file=k --cert-file=c", false, "TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer url"},
		{"--listen-metrics-urls=https://127.0.0.1:1", false, "must be provided for metrics url"},
		{"--tls-min-version=TLS1.1", false, `unexpected TLS version "TLS1.1" (must be one of: TLS1.2, TLS1.3, or empty)`},
		{"--tls-max-version=3", false, `unexpected TLS version "3"`},
		{"--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", false, "min version (TLS1.3) is greater than max version (TLS1.2)"},
		{"--tls-min-version=TLS1.3 --cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA", false, "cipher suites cannot be configured when only TLS1.3 is enabled"},
		{"--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,ROT13", false, `unexpected TLS cipher suite "ROT13"`},
		{"--auto-tls --self-signed-cert-validity=0", false, "--self-signed-cert-validity must be >0 (set to 0)"},
		{"--listen-client-urls=http://127.0.0.1:1", false, "--advertise-client-urls is required when --listen-client-urls is set explicitly"},
		{"--advertise-client-urls=http://:1", false, "--advertise-client-urls: unexpected empty host (http://:1)"},
		{"--initial-advertise-peer-urls=http://:1", false, "--initial-advertise-peer-urls: unexpected empty host (http://:1)"},
		{"--listen-client-http-urls=http://localhost:2379", false, "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url http://localhost:2379"},

		{"--heartbeat-interval=0", false, "--heartbeat-interval must be >0 (set to 0ms)"},
		{"--election-timeout=0", false, "--election-timeout must be >0 (set to 0ms)"},
		{"--heartbeat-interval=201", false, "--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[201ms]"},
		{"--election-timeout=50001", false, "--election-timeout[50001ms] is too long, and should be set less than 50000ms"},
		{"--max-txn-ops=-1", false, "--max-txn-ops must be >0 (set to -1)"},
		{"--max-request-bytes=-1", false, "--max-request-bytes must be >0 (set to -1)"},
		{"--auto-compaction-mode=", false, "undefined auto-compaction-mode"},
		{"--auto-compaction-mode=daily", false, `unknown auto-compaction-mode "daily"`},
		{"--auto-compaction-retention=-1", false, "error parsing CompactionRetention"},
		{"--auto-compaction-retention=1w", false, "error parsing CompactionRetention"},
		{"--auto-compaction-mode=revision --auto-compaction-retention=1d", false, "error parsing CompactionRetention"},

		{"--discovery-token=t", false, "both --discovery-token and --discovery-endpoints must be set"},
		{"--discovery-token=t --discovery-endpoints=a,,b", false, "--discovery-endpoints must not contain empty endpoints"},
		// D-30
		{"--discovery-srv=x.org --initial-cluster=default=http://localhost:2380", false, "multiple discovery or bootstrap flags are set. Choose one of"},
		{"--discovery-fallback=stay", true, "exit or proxy is expected"},
		{"--cors=http://a,%", false, "Invalid CORS origin: %"}, // C-01
		{"--discovery=http://d/t --discovery-srv=x.org", false, "multiple discovery or bootstrap flags are set. Choose one of"},
		{"--proxy=maybe", true, `unexpected proxy mode "maybe": off, on or readonly is expected`},
		{"--config-file=/does/not/exist", false, "no such file"},
	} {
		_, err := check(strings.Fields(c.args), nil)
		require.ErrorContains(t, err, c.want, c.args)
		var usage *UsageError
		require.Equal(t, c.usage, errors.As(err, &usage), "%s: %v", c.args, err)
		require.NotContains(t, err.Error(), "\n", c.args)
	}
}

func TestWhatIsTaken(t *testing.T) {
	for _, args := range []string{
		"--listen-client-urls=http://[::1]:1,http://0.0.0.0:2,http://localhost:3,unix:///tmp/x.sock --advertise-client-urls=http://example.com:1,unix:///tmp/x.sock",
		"--discovery-fallback=proxy --discovery-srv=example.com", "--discovery-proxy=p:1",
		"--proxy=on --proxy-refresh-interval=0 --proxy-failure-wait=0",
		"--heartbeat-interval=200", "--election-timeout=50000", "--quota-backend-bytes=-1", "--quota-backend-bytes=8589934592",
		"--auto-compaction-retention=30m", "--auto-compaction-mode=revision --auto-compaction-retention=1000",
		"--log-level=DEBUG --log-format=console --log-outputs=stderr,stdout,/tmp/x", "--log-outputs=systemd/journal",
		"--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true", "-name x -data-dir=y", "--listen-metrics-urls=",
		"--initial-cluster=a=http://localhost:1,b=http://localhost:2 --initial-cluster-state=existing", // matters at the first start only
	} {
		_, err := check(strings.Fields(args), nil)
		require.NoError(t, err, args)
	}
	o, err := parse("--listen-client-urls=http://localhost:1,http://localhost:2,http://localhost:1", "--advertise-client-urls=http://localhost:1", "--watch-progress-notify-interval=1ms")
	require.NoError(t, err)
	require.Len(t, o.Config.ListenClientURLs, 2, "what comes twice counts once")
	require.NoError(t, o.Config.Validate())
	require.Equal(t, 100*time.Millisecond, o.Config.WatchProgressInterval)
}

func TestHelpAndVersionAnywhere(t *testing.T) {
	for _, args := range []string{
		"--help", "-h", "-help", "--name x --help", "--pre-vote -h --nope",
	} {
		var out bytes.Buffer
		_, err := Parse(strings.Fields(args), nil, &out)
		require.Equal(t, ErrHelp, err, args)
		require.Contains(t, out.String(), "--data-dir", args)
	}
	for _, args := range []string{
		"--version", "-version", "--name x --version", "--version=true",
		"--version --client-cert-auth --config-file=/nowhere",
	} {
		_, err := parse(strings.Fields(args)...)
		require.Equal(t, ErrVersion, err, args)
	}
	_, err := parse("--version=false")
	require.NoError(t, err)
}

func TestOnlyHelpAllListsFlagsWithoutEffect(t *testing.T) {
	listed := func(args ...string) map[string]bool {
		var out bytes.Buffer
		_, err := Parse(args, nil, &out)
		require.Equal(t, ErrHelp, err)
		words := map[string]bool{}
		for line := range strings.Lines(out.String()) {
			if strings.HasPrefix(line, "  --") {
				for word := range strings.FieldsSeq(line) {
					words[strings.TrimSuffix(word, ":")] = true
				}
			}
		}
		return words
	}
	short, all := listed("--help"), listed("--help", "all")
	c := config.Default()
	for _, o := range newTable(&c) {
		require.True(t, all["--"+o.name], o.name)
		require.Equal(t, o.effect == works, short["--"+o.name], o.name)
	}
}

func TestVariables(t *testing.T) {
	o, err := check(nil, []string{
		"ETCD_DATA_DIR=/d", "ETCD_NAME=", "ETCD_HEARTBEAT_INTERVAL=50", "PATH=/bin",
		"ETCD_STRICT_RECONFIG_CHECK=true",
		"ETCD_VERIFY=all", "ETCD_WINGS=2", "ETCDCTL_API=3", "ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=7s",
	})
	require.NoError(t, err)
	require.Equal(t, "/d", o.Config.DataDir)
	require.Equal(t, "default", o.Config.Name, "an empty variable is none")
	require.Equal(t, 50*time.Millisecond, o.Config.HeartbeatInterval)
	require.Equal(t, 7*time.Second, o.Config.WatchProgressInterval)
	require.Equal(t, 2, strings.Count(o.logged(), "WARN"), o.logged())
	require.Contains(t, o.logged(), `"unrecognized environment variable" environment-variable=ETCD_WINGS`)
	for env, want := range map[string]string{
		"ETCD_NAME=y":                        `conflicting environment variable "ETCD_NAME"`,
		"ETCD_MAX_TXN_OPS=x":                 `invalid value "x" for ETCD_MAX_TXN_OPS: a whole number is expected`,
		"ETCD_PRE_VOTE=2":                    "true or false is expected",
		"ETCD_INITIAL_CLUSTER_STATE=old":     "unexpected clusterState",
		"ETCD_LISTEN_CLIENT_URLS=http://x:1": "--advertise-client-urls is required",
		"ETCD_CONFIG_FILE=/does/not/exist":   "no such file",
	} {
		_, err := check([]string{"--name=x", "--max-learners=2"}, []string{env})
		require.Error(t, err, env)
		if strings.Contains(want, "advertise") {
			continue // which of two mistakes is told is of no matter
		}
		require.ErrorContains(t, err, want, env)
		var usage *UsageError
		require.False(t, errors.As(err, &usage), env)
	}
}

func TestFormerNames(t *testing.T) {
	o, err := parse("--experimental-watch-progress-notify-interval=1m", "--experimental-enable-lease-checkpoint=true", "--cluster-active-size=3")
	require.NoError(t, err)
	require.Equal(t, time.Minute, o.Config.WatchProgressInterval)
	require.Contains(t, o.logged(), "option=experimental-watch-progress-notify-interval new-name=watch-progress-notify-interval")
	require.Contains(t, o.logged(), `new-name="feature-gates=LeaseCheckpoint"`)
	require.Contains(t, o.logged(), `"flag is no longer supported - ignoring" flag-name=cluster-active-size`)
	o, err = parse("--name=x")
	require.NoError(t, err)
	require.Empty(t, o.logged())
}

// The options that became feature gates still switch what the gates switch.
func TestFeatureGates(t *testing.T) {
	for args, want := range map[string]struct {
		afterCompaction bool
		atStart         int64
	}{
		"":                                   {true, 1 << 30},
		"--feature-gates=CompactHashCheck=0": {false, 1 << 30},
		"--feature-gates=InitialCorruptCheck=true,AllBeta=false": {true, math.MaxInt64},
		"--feature-gates=InitialCorruptCheck=false":              {true, -1},
		"--experimental-initial-corrupt-check":                   {true, math.MaxInt64},
		"--experimental-compact-hash-check-enabled=false":        {false, 1 << 30},
	} {
		o, err := parse(strings.Fields(args)...)
		require.NoError(t, err, args)
		require.Equal(t, want.afterCompaction, o.Config.CompactHashCheck, args)
		require.Equal(t, want.atStart, o.Config.InitialCorruptCheckMaxBytes, args)
	}
}

// Nothing, an empty value and a value are three different settings.
func TestValuesThatMayBeEmpty(t *testing.T) {
	o, err := check(nil, nil)
	require.NoError(t, err)
	require.Nil(t, o.Config.V2MirrorPrefix)
	require.False(t, o.Config.RequireInitialCluster)
	o, err = check([]string{"--v2-mirror-prefix=", "--initial-cluster="}, nil)
	require.NoError(t, err)
	require.Empty(t, *o.Config.V2MirrorPrefix)
	require.True(t, o.Config.RequireInitialCluster)
	_, err = check([]string{"--v2-mirror-prefix=/"}, nil)
	require.ErrorContains(t, err, "a prefix such as /v2 is expected")
	require.ErrorAs(t, err, new(*UsageError))
}

func TestConfigFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cairn.yaml")
	read := func(text string, args ...string) (*Options, error) {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		environ := []string{"ETCD_NAME=variable", "ETCD_WINGS=1"}
		return check(append(args, "--config-file", file), environ)
	}
	o, err := read(`
name: m1
data-dir: null
wal-dir:
heartbeat-interval: 50
pre-vote: false
quota-backend-bytes: 8e9
grpc-keepalive-interval: 60000000000
initial-cluster-state: ""
listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
advertise-client-urls: http://127.0.0.1:1
log-outputs: [stderr, stdout]
cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256]
client-transport-security:
  {client-cert-auth: true, cert-file: "", trusted-ca-file: ca.pem, allowed-cn: [x],
   client-cert-file: c.pem}
peer-transport-security:
  {cert-file: p.pem, key-file: k.pem, auto-tls: true, allowed-hostname: [a, b],
   skip-client-san-verification: true}
socket-options: {reuse-address: true}
wings: 2
`, "--name=flag", "--client-cert-auth", "--max-txn-ops=7")
	require.NoError(t, err)
	require.Equal(t, "m1", o.Config.Name)
	require.Equal(t, "m1.etcd", o.Config.DataDir)
	require.Empty(t, o.Config.WALDir)
	require.Equal(t, 50*time.Millisecond, o.Config.HeartbeatInterval)
	require.False(t, o.Config.PreVote)
	require.EqualValues(t, 8e9, o.Config.QuotaBackendBytes)
	require.Equal(t, time.Minute, o.Config.KeepaliveInterval)
	require.Equal(t, []string{"stderr", "stdout"}, o.Config.LogOutputs)
	require.Len(t, o.Config.ListenClientURLs, 2)
	require.Equal(t, 128, o.Config.MaxTxnOps, "flags are ignored beside a file")
	require.Equal(t, []string{"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"}, o.Config.CipherSuites)
	require.Equal(t, config.TLSConfig{
		ClientCertAuth: true,
		TrustedCAFile:  "ca.pem",
		AllowedCNs:     []string{"x"},
		ClientCertFile: "c.pem",
	}, o.Config.ClientTLS)
	require.Equal(t, config.TLSConfig{
		CertFile:                  "p.pem",
		KeyFile:                   "k.pem",
		AutoTLS:                   true,
		AllowedHostnames:          []string{"a", "b"},
		SkipClientSANVerification: true,
	}, o.Config.PeerTLS)
	require.Contains(t, o.logged(), "will be ignored if provided")
	require.Contains(t, o.logged(), `"unrecognized key in the configuration file" key=wings`)
	require.NotContains(t, o.logged(), "ETCD_WINGS")
	for text, want := range map[string]string{
		"grpc-keepalive-interval: soon":                "a duration such as 10m or 100ms is expected",
		"heartbeat-interval: fast":                     "a whole number from 0 to 2147483647 is expected",
		"pre-vote: perhaps":                            "true or false is expected",
		"name: {a: b}":                                 "name: a single value is expected",
		"- name":                                       "cannot unmarshal",
		"name: [":                                      "yaml: ",
		"initial-cluster-state: old":                   `unexpected clusterState "old"`,
		"client-transport-security: yes please":        "client-transport-security holds keys of its own",
		"discovery-config: {client: {endpoints: [a]}}": "both --discovery-token and --discovery-endpoints must be set",
		"log-level: loud":                              "unrecognized level",
	} {
		_, err := read(text)
		require.ErrorContains(t, err, want, text)
		var usage *UsageError
		require.False(t, errors.As(err, &usage), text)
	}
	for _, text := range []string{"10m", "600000000000"} {
		o, err = read("grpc-keepalive-interval: " + text)
		require.NoError(t, err)
		require.Equal(t, 10*time.Minute, o.Config.KeepaliveInterval)
	}
	o, err = read(`{"name": "json"}`)
	require.NoError(t, err)
	require.Equal(t, "json", o.Config.Name)
	_, err = read("")
	require.NoError(t, err)
	o, err = Parse(nil, []string{"ETCD_CONFIG_FILE=" + file, "ETCD_NAME=x"}, io.Discard)
	require.NoError(t, err)
	require.Equal(t, "default", o.Config.Name)
}

func TestDiscoveryInAFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "c.yaml")
	require.NoError(t, os.WriteFile(name, []byte(`
discovery-config:
  token: t
  client:
    endpoints: [http://a:1, http://b:2]
    request-timeout: 3000000000
    secure: {cacert: ca.pem, insecure-transport: false}
    auth: {username: u, password: p}
`), 0o600))
	o, err := Parse([]string{"--config-file", name}, nil, io.Discard)
	require.NoError(t, err)
	require.Equal(t, config.DiscoveryConfig{
		Token:            "t",
		Endpoints:        []string{"http://a:1", "http://b:2"},
		DialTimeout:      2 * time.Second,
		RequestTimeout:   3 * time.Second,
		KeepaliveTime:    2 * time.Second,
		KeepaliveTimeout: 6 * time.Second,
		CACert:           "ca.pem",
		User:             "u",
		Password:         "p",
	}, o.Config.Discovery)
}

// --ca-file also lets certificates name users; --trusted-ca-file only requires them (L-03).
func TestFormerNameOfTrustedCAFile(t *testing.T) {
	o, err := parse("--ca-file=a.pem", "--peer-trusted-ca-file=b.pem")
	require.NoError(t, err)
	required := config.TLSConfig{TrustedCAFile: "a.pem", ClientCertAuth: true}
	require.Equal(t, required, o.Config.ClientTLS)
	required = config.TLSConfig{TrustedCAFile: "b.pem"}
	require.Equal(t, required, o.Config.PeerTLS)
}

// A restriction that is named like its flag must not be ignored.
func TestTLSSectionsTakeNamesOfFlags(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cairn.yaml")
	text := `
client-transport-security:
  {client-cert-allowed-cn: a, tls-min-version: TLS1.3}
peer-transport-security: {cert-allowed-cn: b}
`
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	o, err := check([]string{"--config-file", file}, nil)
	require.NoError(t, err)
	require.Equal(t, []string{"a"}, o.Config.ClientTLS.AllowedCNs)
	require.Equal(t, []string{"b"}, o.Config.PeerTLS.AllowedCNs)
	require.Equal(t, "TLS1.3", o.Config.TLSMinVersion)
}

// TestFileOfEtcd: testdata/etcd.yaml has the keys and values of the sample file that comes with
// etcd 3.4 to 3.7. It has to work as it is.
func TestFileOfEtcd(t *testing.T) {
	o, err := Parse([]string{"--config-file", "testdata/etcd.yaml"}, nil, io.Discard)
	require.NoError(t, err)
	require.NoError(t, o.Config.Validate())
	for _, n := range o.notes {
		require.NotContains(t, n.msg, "unrecognized", n.args)
	}
}

func TestDefaultsOfTheImage(t *testing.T) {
	o, err := check([]string{"--data-dir=/flag"}, []string{"CAIRN_DEFAULT_ETCD_DATA_DIR=/image",
		"CAIRN_DEFAULT_ETCD_NAME=image", "ETCD_NAME=variable",
		"CAIRN_DEFAULT_ETCD_HEARTBEAT_INTERVAL=50"})
	require.NoError(t, err)
	require.Equal(t, "/flag", o.Config.DataDir)
	require.Equal(t, "variable", o.Config.Name)
	require.Equal(t, 50*time.Millisecond, o.Config.HeartbeatInterval)
}

func TestImageDoesNotAdvertiseAnotherAddress(t *testing.T) {
	image := []string{"CAIRN_DEFAULT_ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379",
		"CAIRN_DEFAULT_ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379"}
	_, err := check(nil, image)
	require.NoError(t, err)
	_, err = check([]string{"--advertise-client-urls=http://10.0.0.1:2379"}, image)
	require.NoError(t, err)
	_, err = check([]string{"--listen-client-urls=http://0.0.0.0:3379"}, image)
	require.ErrorContains(t, err, "--advertise-client-urls is required")
}
