package flags

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
)

func TestAnElectionTimeoutThatIsSetIsRespected(t *testing.T) {
	early := func(environ []string, args ...string) bool {
		o, err := check(args, environ)
		require.NoError(t, err)
		return config.SuspectsEarly(&o.Config)
	}
	file := filepath.Join(t.TempDir(), "cairn.yaml")
	require.NoError(t, os.WriteFile(file, []byte("election-timeout: 1000\n"), 0o600))
	require.True(t, early(nil))
	require.False(t, early(nil, "--election-timeout=1000"))
	require.False(t, early([]string{"ETCD_ELECTION_TIMEOUT=1000"}))
	require.False(t, early(nil, "--config-file", file))

	embedded := config.Default()
	embedded.ElectionTimeout = 2 * time.Second
	require.False(t, config.SuspectsEarly(&embedded))
}
