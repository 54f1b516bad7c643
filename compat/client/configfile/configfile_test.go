// Package configfile compares the two packages yaml, which read the settings of a client.
package configfile

import (
	"crypto/tls"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	theirs "go.etcd.io/etcd/client/v3/yaml"
	"go.uber.org/zap"

	ours "github.com/cairn-kv/cairn/client/yaml"
)

// files are those that etcd's package accepts. CERT and KEY stand for paths.
var files = []string{
	"",
	"# only a comment",
	"endpoints: [a:1, 'http://b:2']\ninsecure-transport: true",
	"endpoints:\n- 10.0.0.1:2379\n- localhost:2379\ninsecure-transport: yes",
	"insecure-transport: No\ninsecure-skip-tls-verify: on",
	"reject-old-cluster: y\npermit-without-stream: ON\ninsecure-transport: off",
	"username: 2001-12-14t21:59:43.10-05:00\npassword: 2024-01-02",
	"username: 'no'\npassword: \"007\"\ntoken: ~",
	"password: !!binary c2VjcmV0",
	"password: |\n  two\n  lines\n",
	"password: first\npassword: second",
	"shared: &shared {username: ann, password: one}\n<<: *shared\npassword: two",
	"name: &name ann\nusername: *name",
	"Endpoints: [a:1]\nPASSWORD: 2024-01-02\nInsecure-Transport: yes",
	"dial-timeout: 5000000000\nauto-sync-interval: 1e9\ndial-keep-alive-time: 1_000",
	"MaxCallSendMsgSize: 0x100\nmaxcallrecvmsgsize: 512\nmax-unary-retries: 3",
	"backoff-wait-between: 1000\nbackoff-jitter-fraction: .5",
	"program: {1: a, since: 2024-01-02}\n7: seven\nusername: ann",
	`{"endpoints": ["a:1"], "insecure-transport": true}`,
	"username: ann\n---\nusername: bob",
	"cert-file: CERT\nkey-file: KEY\ntrusted-ca-file: CERT",
	"cert-file: CERT",
	"key-file: KEY",
	"ca-file: CERT",
	"cert-file: /nothing\nkey-file: /nothing\ninsecure-transport: true",
}

func TestAFileOfEtcdsClientMeansTheSame(t *testing.T) {
	dir := t.TempDir()
	pair, err := transport.SelfCert(zap.NewNop(), dir, []string{"localhost:0"}, 1)
	require.NoError(t, err)
	paths := strings.NewReplacer("CERT", pair.CertFile, "KEY", pair.KeyFile)
	path := filepath.Join(dir, "client.yaml")
	for _, text := range files {
		require.NoError(t, os.WriteFile(path, []byte(paths.Replace(text)), 0o600))
		want, err := theirs.NewConfig(path)
		require.NoError(t, err, text)
		got, err := ours.NewConfig(path)
		require.NoError(t, err, text)
		require.Equal(t, securityOf(want.TLS), securityOf(got.TLS), text)
		if want.TLS != nil {
			require.True(t, want.TLS.RootCAs.Equal(got.TLS.RootCAs), text)
		}
		want.TLS, got.TLS = nil, nil
		require.Subset(t, fieldsOf(t, got), fieldsOf(t, want), text)
	}
}

type security struct {
	skipsVerify bool
	minVersion  uint16
	chains      [][]byte
}

func securityOf(cfg *tls.Config) *security {
	if cfg == nil {
		return nil
	}
	s := &security{skipsVerify: cfg.InsecureSkipVerify, minVersion: cfg.MinVersion}
	for _, c := range cfg.Certificates {
		s.chains = append(s.chains, c.Certificate...)
	}
	return s
}

// fieldsOf makes the two types of Config comparable.
func fieldsOf(t *testing.T, cfg any) (fields map[string]any) {
	text, err := json.Marshal(cfg)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &fields))
	return fields
}
