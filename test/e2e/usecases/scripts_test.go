//go:build e2e

package usecases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// TestScripts runs the use cases that are shell scripts, each with a cluster of its own.
func TestScripts(t *testing.T) {
	scripts, err := filepath.Glob("*_*.sh")
	require.NoError(t, err)
	require.NotEmpty(t, scripts)
	for _, script := range scripts {
		t.Run(name(script), func(t *testing.T) {
			if !slices.Contains(crowded, script) {
				t.Parallel()
			}
			out, err := runScript(t, script)
			require.NoError(t, err, "%s", out)
		})
	}
}

// crowded has the scripts that start dozens of clients at once. They would delay the others.
var crowded = []string{"balance_code_table.sh", "lock_exclusive.sh", "v2_tls.sh"}

func name(script string) string { return strings.TrimSuffix(script, ".sh") }

func runScript(t *testing.T, script string) (out []byte, err error) {
	cmd := exec.CommandContext(within(t, 20*time.Minute), "./"+script)
	cmd.Env = append(os.Environ(), "CAIRN_BIN="+process.Binary)
	cmd.Env = append(cmd.Env, fmt.Sprint("USECASES_SEED=", *seed))
	if *long {
		cmd.Env = append(cmd.Env, "USECASES_LONG=1")
	}
	// A script stops its members when it gets SIGTERM.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = process.Patience
	return cmd.CombinedOutput()
}
