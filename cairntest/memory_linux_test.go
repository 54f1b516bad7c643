//go:build e2e

package cairntest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMemoryOfDeadProcessesIsFreed(t *testing.T) {
	ended := exec.Command("true")
	require.NoError(t, ended.Run())
	makeDir := func(space uint64, pid int) string {
		dir := filepath.Join(memory, fmt.Sprintf(owned, space, pid)+"test")
		if err := os.MkdirAll(filepath.Join(dir, "member"), 0o700); err != nil {
			t.Skip(err) // a machine without such a directory
		}
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		return dir
	}
	dead := makeDir(pidSpace(), ended.Process.Pid)
	alive := makeDir(pidSpace(), os.Getpid())
	elsewhere := makeDir(pidSpace()+1, ended.Process.Pid)
	dataDir(t)
	require.NoDirExists(t, dead)
	require.DirExists(t, alive)
	require.DirExists(t, elsewhere)
}
