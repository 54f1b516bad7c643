//go:build e2e && linux

package single

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// systemd, Docker and log shippers read both outputs of a service and parse each line.
func TestAServicePrintsJSONOnly(t *testing.T) {
	t.Parallel()
	p := start(t)
	p.Stop()
	lines := strings.Split(strings.TrimSpace(p.Out.String()), "\n")
	require.NotEmpty(t, lines)
	require.Contains(t, lines[0], `"cairn-version":"`)
	for _, line := range lines {
		require.True(t, json.Valid([]byte(line)), line)
	}
}

// A user who starts a member in a terminal gets commands to try. They work as pasted.
func TestATerminalIsGreeted(t *testing.T) {
	t.Parallel()
	screen, terminal := openTerminal(t)
	cmd := exec.CommandContext(testtime.Context(t), process.Binary, "--data-dir",
		filepath.Join(t.TempDir(), "data"),
		"--listen-client-urls", "http://127.0.0.1:0", "--advertise-client-urls", "http://127.0.0.1:1",
		"--listen-peer-urls", "http://127.0.0.1:0")
	cmd.Stdout = terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, cmd.Start())
	require.NoError(t, terminal.Close(), "so that reading ends with the process")
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}()

	var seen strings.Builder
	part := make([]byte, 4096)
	for !strings.Contains(seen.String(), "/health") {
		n, err := screen.Read(part)
		require.NoError(t, err, seen.String())
		seen.Write(part[:n])
	}
	for !strings.HasSuffix(seen.String(), "\n") {
		n, err := screen.Read(part)
		require.NoError(t, err, seen.String())
		seen.Write(part[:n])
	}

	var answers []string
	for line := range strings.Lines(seen.String()) {
		command, indented := strings.CutPrefix(line, "  ")
		if !indented {
			continue
		}
		command = strings.TrimSpace(command)
		out, err := exec.CommandContext(testtime.Context(t), "sh", "-c", command).Output()
		require.NoError(t, err, command)
		answers = append(answers, strings.TrimSpace(string(out)))
	}
	require.Len(t, answers, 3, seen.String())
	require.Equal(t, []string{"OK", "greeting\nhello"}, answers[:2])
	require.Contains(t, answers[2], `"health":"true"`)
}

// Test tools start etcd on a terminal, and parse each line.
func TestJSONOnATerminal(t *testing.T) {
	t.Parallel()
	peer := "https://" + process.FreeAddr(t)
	for last, revoked := range map[string]string{
		"ready to serve client requests": "",
		"TLS for members":                "missing.crl",
	} {
		screen, terminal := openTerminal(t)
		cmd := exec.CommandContext(testtime.Context(t), process.Binary, "--log-format=json",
			"--log-level=debug", "--data-dir", t.TempDir(), "--peer-auto-tls",
			"--peer-crl-file", revoked,
			"--listen-client-urls", "http://127.0.0.1:0", "--advertise-client-urls", "http://127.0.0.1:1",
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", "default="+peer)
		cmd.Stdout, cmd.Stderr = terminal, terminal
		require.NoError(t, cmd.Start())
		require.NoError(t, terminal.Close())
		seen := false
		for lines := bufio.NewScanner(screen); lines.Scan(); {
			var line struct{ Caller string }
			require.NoError(t, json.Unmarshal(lines.Bytes(), &line), lines.Text())
			require.Regexp(t, `^[^/]+/\w+\.go:\d+$`, line.Caller)
			if !seen && strings.Contains(lines.Text(), last) {
				seen = true
				if revoked == "" {
					require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
				}
			}
		}
		require.Equal(t, revoked != "", cmd.Wait() != nil)
		require.True(t, seen, last)
	}
}

// openTerminal opens a pseudo terminal: a program writes to terminal, and the test reads the output
// from screen.
func openTerminal(t *testing.T) (screen, terminal *os.File) {
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		process.SkipUnfit(t, "this machine has no pseudo terminals: %v", err)
	}
	t.Cleanup(func() { _ = screen.Close() })
	require.NoError(t, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = terminal.Close() })
	return screen, terminal
}
