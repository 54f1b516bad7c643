package options

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	harness "github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// In the inputs, CLIENT, PEER and DIR stand for two addresses and the working directory.
const (
	baseFlags = "--name a --heartbeat-interval 10 --election-timeout 100 --log-outputs a.log " +
		"--listen-client-urls http://CLIENT --advertise-client-urls http://CLIENT " +
		"--listen-peer-urls http://PEER --initial-advertise-peer-urls http://PEER "
	baseFile = "name: a\nheartbeat-interval: 10\nelection-timeout: 100\nlog-outputs: [a.log]\n" +
		"listen-client-urls: http://CLIENT\n" +
		"listen-peer-urls: http://PEER\ninitial-advertise-peer-urls: http://PEER\n"
)

var serving = []input{
	line(baseFlags + "--unsafe-no-fsync --socket-reuse-port --max-txn-ops 0 --auth-token-ttl 0 " +
		"--downgrade-check-time 0 --raft-read-timeout 0 --quota-backend-bytes 0 " +
		"--initial-cluster ,a=http://PEER, --max-snapshots 3 --v2-deprecation gone"),
	line(baseFlags + "--initial-cluster default=http://localhost:2380 " +
		"--log-outputs file://DIR/a.log --auto-compaction-mode revision " +
		"--auto-compaction-retention 1h --max-txn-ops 18446744073709551615"),
	line(baseFlags + "--enable-log-rotation --log-outputs logs/a.log --wal-dir volume " +
		"--auth-token jwt,sign-method=HS256,priv-key=key,ttl= --auto-compaction-retention="),
	line(baseFlags + "--peer-crl-file none --peer-client-cert-file none --cert-file none " +
		"--peer-cert-allowed-cn a --peer-cert-allowed-hostname b --bcrypt-cost 99 " +
		"--listen-metrics-urls= --snapshot-catchup-entries 1000"),
	line(baseFlags + "--auto-tls --listen-client-urls https://CLIENT"),
	file("\ufeff" + baseFile + "Data-Dir: 2024-01-02\r\ninitial-cluster-token: 2024-01-02\r\n" +
		"pre-vote: no\nsocket-options: {reuse-address: true, reuse-port: true}\n" +
		"experimental-initial-corrupt-check: true\n\n"),
}

var failing = []input{
	line(baseFlags + "--initial-cluster b=http://PEER"),
	line(baseFlags + "--auto-compaction-retention -1"),
	line(baseFlags + "--cipher-suites x"),
	line(baseFlags + "--auth-token x"),
}

// outcome is what a server has made of an input.
type outcome struct {
	served   bool
	fatal    bool
	start    map[string]any // the line with the configuration
	warnings []string       // of deprecated flags
}

func run(t *testing.T, p process.Program, in input, client, peer string) (o outcome) {
	dir := t.TempDir()
	fill := strings.NewReplacer("CLIENT", client, "PEER", peer, "DIR", dir).Replace
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "volume", "lost+found"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "key"), []byte("secret"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, configFile), []byte(fill(in.file)), 0o600))
	args := fill(strings.Join(in.args, " "))
	cmd := exec.Command(p.Path, strings.Fields(args)...)
	cmd.Dir = dir
	var server harness.Server
	require.NoError(t, server.Run(cmd))
	url := "http://" + client
	if strings.Contains(args, "https://") {
		url = "https://" + client
	}
	o.served = server.Poll(t.Context(), func() error { return checkHealth(url) }) == nil
	server.Kill()
	t.Logf("%s %v: %s", p.Kind, in, server.Printed())
	log, err := os.ReadFile(filepath.Join(dir, "a.log"))
	if err != nil {
		log, err = os.ReadFile(filepath.Join(dir, "logs", "a.log"))
	}
	require.NoError(t, err)
	for text := range strings.Lines(string(log)) {
		if !strings.HasSuffix(text, "\n") {
			break // the server was killed while it wrote
		}
		var fields map[string]any
		require.NoError(t, json.Unmarshal([]byte(text), &fields))
		switch msg, _ := fields["msg"].(string); {
		case fields["level"] == "fatal":
			o.fatal = fields["error"] != nil
		case msg == "starting an etcd server":
			o.start = fields
		case strings.Contains(msg, " is deprecated"):
			o.warnings = append(o.warnings, msg)
		}
	}
	return o
}

func checkHealth(url string) error {
	client := http.Client{Timeout: testtime.Patience, Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, // for --auto-tls
	}}
	r, err := client.Get(url + "/health")
	if err != nil {
		return err
	}
	if r.StatusCode != http.StatusOK {
		err = errors.New(r.Status)
	}
	return errors.Join(err, r.Body.Close())
}

// TestServers starts both programs, for what they decide after they have read their options.
func TestServers(t *testing.T) {
	etcd, cairn, err := process.Build()
	require.NoError(t, err)
	both := func(t *testing.T, in input) (want, got outcome) {
		client, peer := ports.Free(t), ports.Free(t)
		return run(t, etcd, in, client, peer), run(t, cairn, in, client, peer)
	}
	for i, in := range serving {
		t.Run(fmt.Sprint("serving", i), func(t *testing.T) { // a # would get into file://DIR
			want, got := both(t, in)
			require.True(t, want.served, "etcd")
			require.True(t, got.served, "cairn")
			assert.ElementsMatch(t, want.warnings, got.warnings)
			require.Contains(t, got.start, "data-dir")
			require.Regexp(t, `^\w+/\w+\.go:\d+$`, got.start["caller"])
			want.start["etcd-version"] = process.WithCairnsVersion(
				fmt.Sprint(want.start["etcd-version"]))
			for name, v := range got.start {
				// Three defaults differ, and cairn logs the first members as they were given.
				if !oneOf(name, "ts", "version", "cairn-version", "go-version", "cors",
					"host-whitelist", "max-concurrent-streams", "initial-cluster", "caller") {
					assert.Equal(t, want.start[name], v, name)
				}
			}
		})
	}
	for _, in := range failing {
		t.Run("failing", func(t *testing.T) {
			want, got := both(t, in)
			require.True(t, want.fatal && !want.served, "etcd")
			require.True(t, got.fatal && !got.served, "cairn")
		})
	}
	t.Run("self-signed members, one without a name", func(t *testing.T) {
		members, err := process.NewCluster(cairn, t.TempDir(), 2)
		require.NoError(t, err)
		members[0].Program = etcd
		process.Secure(members, "--peer-auto-tls")
		third := ",=https://" + ports.Free(t)
		for _, m := range members {
			m.Args = append(m.Args, "--initial-cluster", m.Initial()+third)
			require.NoError(t, m.Spawn())
			t.Cleanup(func() { _ = m.Kill() })
		}
		ctx := testtime.Context(t)
		require.NoError(t, members[1].WaitReady(ctx))
	})
}
