package flags

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/fuzz"
)

// maxAllocated is the memory that an input may allocate, in bytes.
const maxAllocated = 64 << 20

// FuzzOptions reads any file, and any flags. The result is an error, or options that Validate can
// judge; a second attempt gives the same.
func FuzzOptions(f *testing.F) {
	f.Add([]byte("name: x\ndata-dir: d\nlisten-client-urls: http://localhost:1,https://localhost:2\nheartbeat-interval: 100\n"), "--name\nx")
	f.Add([]byte("client-transport-security:\n  cert-file: c\n  client-cert-auth: true\npeer-transport-security: {auto-tls: true}\n"), "--pre-vote=false")
	f.Add([]byte("a: &a [x,x,x,x,x,x,x,x]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b]\nname: [*c,*c,*c,*c,*c,*c]\n"), "")
	f.Add([]byte("discovery-config:\n  discovery-token: t\n  secure: {cacert: x}\nauto-compaction-retention: 5m\nauto-compaction-mode: periodic\n"), "--listen-peer-urls=unix://a:1\n--initial-cluster\na=http://b:1,a=http://c:2")
	f.Add([]byte("quota-backend-bytes: 1e400\nmax-txn-ops: -1\nsnapshot-count: [1]\nelection-timeout: 0\nname: {a: b}\n"), "--heartbeat-interval=0\n--election-timeout=99999999999")
	f.Add([]byte("cors: \"*\"\nhost-whitelist: a,b\ncipher-suites: [X]\ntls-min-version: TLS1.3\n? [a]\n: b\n"), "--tls-min-version=TLS1.3\n--cipher-suites=TLS_X")
	name := filepath.Join(f.TempDir(), "config")
	f.Fuzz(func(t *testing.T, file []byte, flags string) {
		require.NoError(t, os.WriteFile(name, file, 0o600))
		defer fuzz.LimitAllocation(t, maxAllocated)()
		var args []string
		for a := range strings.SplitSeq(flags, "\n") {
			if !strings.Contains(a, "config-file") { // another file
				args = append(args, a)
			}
		}
		for _, source := range []struct{ args, environ []string }{
			{args: []string{"--config-file", name}},
			{args: args, environ: []string{"ETCD_NAME=" + flags}},
		} {
			read := func() (*Options, error) {
				return Parse(source.args, source.environ, io.Discard)
			}
			o, err := read()
			if err != nil {
				require.NotEmpty(t, err.Error())
				continue
			}
			again, err := read()
			require.NoError(t, err)
			require.Equal(t, o, again)
			if o.Config.Validate() == nil {
				require.NotEmpty(t, o.Config.ListenClientURLs)
			}
		}
	})
}
