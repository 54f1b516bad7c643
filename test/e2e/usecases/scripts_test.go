//go:build e2e

package usecases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// TestScripts runs the use cases that are shell scripts, each with a cluster of its own.
//
// Clients of the scripts renew keys that live for some seconds. On a busy machine a client may be
// late, and the script blames the server. So a script that fails beside others runs again when
// nothing else does, and that result counts.
func TestScripts(t *testing.T) {
	scripts, err := filepath.Glob("*_*.sh")
	require.NoError(t, err)
	require.NotEmpty(t, scripts)
	var mu sync.Mutex
	var again []string
	t.Run("together", func(t *testing.T) {
		for _, script := range scripts {
			t.Run(name(script), func(t *testing.T) {
				if !slices.Contains(crowded, script) {
					t.Parallel()
				}
				if out, err := runScript(t, script); err != nil {
					t.Logf("it runs again alone: %v\n%s", err, out)
					mu.Lock()
					defer mu.Unlock()
					again = append(again, script)
				}
			})
		}
	})
	for _, script := range again {
		t.Run(name(script), func(t *testing.T) {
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
