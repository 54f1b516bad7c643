package flags

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAMemberNamesWhatItsFileMakesVoid(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cairn.yaml")
	require.NoError(t, os.WriteFile(file, []byte("name: m1\n"), 0o600))
	o, err := Parse([]string{"--metrics-prefixes", "20", "--config-file", file, "--cert-file=c"},
		[]string{"ETCD_INITIAL_CLUSTER_TOKEN=hunter2", "CAIRN_CLUSTER_SECRET=" +
			strings.Repeat("s", 32), "ETCD_PORT=1"}, io.Discard)
	require.NoError(t, err)
	log := o.logged()
	for _, name := range []string{"--metrics-prefixes", "--cert-file",
		"ETCD_INITIAL_CLUSTER_TOKEN"} {
		require.Contains(t, log, `level=WARN msg="`+name+" has no effect beside a configuration")
	}
	require.Equal(t, 3, strings.Count(log, "has no effect"), log)
	require.Contains(t, log, "key=client-transport-security.cert-file")
	require.NotContains(t, log, "hunter2")

	o, err = parse("--config-file", file)
	require.NoError(t, err)
	require.NotContains(t, o.logged(), "WARN")
}
