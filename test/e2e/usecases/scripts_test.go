//go:build e2e && linux

package usecases

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestScripts runs the use cases that are shell scripts, each with a cluster of its own.
func TestScripts(t *testing.T) {
	scripts, err := filepath.Glob("*_*.sh")
	require.NoError(t, err)
	require.NotEmpty(t, scripts)
	for _, script := range scripts {
		t.Run(name(script), func(t *testing.T) {
			t.Parallel()
			out, err := runScript(t, script)
			require.NoError(t, err, "%s", out)
		})
	}
}

func name(script string) string { return strings.TrimSuffix(script, ".sh") }

func runScript(t *testing.T, script string) (out []byte, err error) {
	cmd := exec.CommandContext(t.Context(), "./"+script)
	cmd.Env = append(os.Environ(), "CAIRN_BIN="+process.Binary)
	// A script stops its members when it gets SIGTERM.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = testtime.Patience
	return cmd.CombinedOutput()
}
