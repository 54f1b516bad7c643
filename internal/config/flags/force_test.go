package flags

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestForceNewClusterComesFromEachSource(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cairn.yaml")
	require.NoError(t, os.WriteFile(file, []byte("force-new-cluster: true\n"), 0o600))
	for _, c := range []struct{ args, env []string }{
		{args: []string{"--force-new-cluster"}},
		{env: []string{"ETCD_FORCE_NEW_CLUSTER=true"}},
		{args: []string{"--config-file", file}},
		{args: []string{"--config-file", file, "--force-new-cluster"}},
	} {
		o, err := Parse(c.args, c.env, io.Discard)
		require.NoError(t, err)
		require.True(t, o.Config.ForceNewCluster, c)
	}
}
