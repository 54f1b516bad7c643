//go:build e2e && linux

package single

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestOnlyATestCopyAndEtcdutlLetTheRevisionGoBack(t *testing.T) {
	t.Parallel()
	m, backup := process.StartSingle(t), filepath.Join(t.TempDir(), "backup.db")
	cairn := func(args ...string) {
		out, err := exec.Command(process.Binary, args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	put := func() int64 {
		r, err := m.Connect().Put(testtime.Context(t), "key", "value")
		require.NoError(t, err)
		return r.Header.Revision
	}
	firstAfter := func(command ...string) int64 {
		m.Stop()
		require.NoError(t, os.RemoveAll(m.Dir))
		cairn(slices.Concat(command, []string{backup, "--data-dir", m.Dir, "--name", m.Name,
			"--initial-advertise-peer-urls", m.PeerURL(),
			"--initial-cluster", m.Name + "=" + m.PeerURL()})...)
		m.Start()
		return put()
	}
	saved := put()
	cairn("ctl", "snapshot", "save", backup, "--endpoints", m.URL())
	for range 2 {
		seen := put()
		require.Greater(t, firstAfter("restore"), seen)
	}
	require.Equal(t, saved+1, firstAfter("restore", "--bump-revision", "0"))
	require.Equal(t, saved+1, firstAfter("utl", "snapshot", "restore"))
}
