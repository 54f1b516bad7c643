package mixed

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoClusterBeginsAboveTheDataOfAnEtcd(t *testing.T) {
	t.Parallel()
	x, dir := start(t, etcdProgram), t.TempDir()
	check(t, x.members[0].Stop())
	moved := filepath.Join(dir, "default")
	check(t, os.Rename(x.members[0].DataDir(), moved))

	const url = "http://127.0.0.1:0"
	out, err := exec.CommandContext(x.ctx(), cairnProgram.Path, "--data-dir", dir,
		"--listen-peer-urls", url, "--listen-client-urls", url, "--advertise-client-urls", url,
	).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), moved+" has those of an etcd")
	left, err := os.ReadDir(dir)
	check(t, err)
	require.Len(t, left, 1)
}
