package flags

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func checkFile(t *testing.T, text string) (*Options, error) {
	name := filepath.Join(t.TempDir(), "cairn.yaml")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return check([]string{"--config-file", name}, nil)
}

// compat/options has the files that etcd reads. It refuses or ignores these.
func TestValuesOfAFile(t *testing.T) {
	for line, want := range map[string]string{
		"name: 010":                      "010",
		"name: 1.10":                     "1.10",
		"name: no":                       "no",
		"proxy: false":                   "off",
		"proxy: on":                      "on",
		"console: False":                 "false",
		"auto-compaction-retention: 1e3": "1000",
		"quota-backend-bytes: 8GiB":      "8589934592",
	} {
		o, err := checkFile(t, line)
		require.NoError(t, err, line)
		key, _, _ := strings.Cut(line, ":")
		require.Equal(t, want, o.Settings()[key], line)
	}
	for text, want := range map[string]string{
		"name: &a [*a]":      "too many aliases",
		"&a {<<: *a}":        "too many aliases",
		"a:\n\tb: c":         "line 2 begins with a tab",
		"a:\u00a0b\nc: d":    "line 1 has a no-break space",
		"```yaml\na: b\n```": "line 1 is a fence",
	} {
		_, err := checkFile(t, text)
		require.ErrorContains(t, err, want)
	}
}

func TestWarningsOfAFile(t *testing.T) {
	for text, want := range map[string]string{
		"name: a\nName: b": "more than once",
		"peer-transport-security: {peer-key-file: k}": "etcd ignores this key",
		"socket-options: {reuse-port: true}":          "has no effect",
		"max-snapshots: 1":                            "--max-snapshots is deprecated in 3.6",
		"debug: true":                                 "only as a flag",
	} {
		o, err := checkFile(t, text)
		require.NoError(t, err, text)
		require.Contains(t, o.logged(), want)
	}
}

func TestRestrictionsOfAFileKeepTheirMeaning(t *testing.T) {
	const head = "client-transport-security: &tls {trusted-ca-file: clients.pem}\n" +
		"peer-transport-security: "
	for text, disputed := range map[string]bool{
		"{trusted-ca-file: peers.pem, <<: *tls}": true,
		"{<<: *tls, trusted-ca-file: peers.pem}": false,
	} {
		o, err := checkFile(t, head+text)
		require.NoError(t, err)
		require.Equal(t, "peers.pem", o.Config.PeerTLS.TrustedCAFile)
		require.Equal(t, disputed, strings.Contains(o.logged(), "cairn takes this key"))
		require.NotContains(t, o.logged(), "more than once")
	}
	o, err := checkFile(t, head+`{allowed-cn: [" a", "", "b,c"]}`)
	require.NoError(t, err)
	require.Equal(t, []string{"a", "b,c"}, o.Config.PeerTLS.AllowedCNs)
}

func TestAGateWinsOverItsFormerName(t *testing.T) {
	o, err := check([]string{"--feature-gates=CompactHashCheck=true"},
		[]string{"ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED=false"})
	require.NoError(t, err)
	require.True(t, o.Config.CompactHashCheck)
}

func TestAWrittenClientURLStays(t *testing.T) {
	o, err := checkFile(t,
		"listen-client-urls: http://0.0.0.0:2379\nadvertise-client-urls: "+defaultClientURL)
	require.NoError(t, err)
	require.Equal(t, defaultClientURL, o.Settings()["advertise-client-urls"])
}

func TestFlagsOfEtcd34(t *testing.T) {
	o, err := check(strings.Fields("--debug --log-package-levels etcdmain=DEBUG --log-output stdout "+
		"--logger capnslog --experimental-enable-v2v3 /v2 "+
		"--experimental-backend-bbolt-freelist-type map"), nil)
	require.NoError(t, err)
	require.True(t, o.Config.Debug())
	require.Equal(t, []string{"stdout"}, o.Config.LogOutputs)
	require.Equal(t, "json", o.Config.LogFormat)
}

func TestDataOfAMisreadFileAreFound(t *testing.T) {
	member := func(dir string) {
		for _, f := range []string{"db/CURRENT", "wal/0000000000000000-0000000000000000.wal"} {
			f = filepath.Join(dir, "member", f)
			require.NoError(t, os.MkdirAll(filepath.Dir(f), 0o700))
			require.NoError(t, os.WriteFile(f, nil, 0o600))
		}
	}
	for _, c := range [][3]string{
		{"name: 01", "01.etcd", "1.etcd"},
		{"Data-Dir: d", "d", "default.etcd"},
		{"data-dir: 2024-01-02", "2024-01-02", "2024-01-02 00:00:00 +0000 UTC"},
	} {
		t.Chdir(t.TempDir())
		text, written, earlier := c[0], c[1], c[2]
		for _, want := range []string{written, earlier} {
			o, err := checkFile(t, text)
			require.NoError(t, err)
			require.Equal(t, want, o.Config.DataDir)
			member(earlier)
		}
		member(written)
		_, err := checkFile(t, text)
		require.ErrorContains(t, err, "have data")
	}
}
