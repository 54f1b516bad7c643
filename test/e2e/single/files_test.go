//go:build e2e && linux

package single

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A server that may open only few files keeps those that it needs itself, and uses the rest for
// connections. Further connections wait until another one ends or is idle.
func TestConnectionsLeaveFilesToTheServer(t *testing.T) {
	t.Parallel()
	p := process.NewMember(t, "default")
	p.Under = []string{"sh", "-c", `ulimit -n 200; exec "$0" "$@"`}
	p.Start()
	c := p.Connect()
	fill(t, c, 1)
	var open []net.Conn
	t.Cleanup(func() {
		for _, c := range open {
			_ = c.Close()
		}
	})
	ask := func(c net.Conn, wait time.Duration) error {
		// real time: only a connection that may have to wait gets a short limit
		require.NoError(t, c.SetDeadline(time.Now().Add(wait)))
		_, err := http.ReadResponse(bufio.NewReader(c), nil)
		return err
	}
	var waiting net.Conn
	for range 200 {
		c, err := net.Dial("tcp", p.Client)
		require.NoError(t, err)
		open = append(open, c)
		_, err = io.WriteString(c, "GET /v2/keys/never?wait=true HTTP/1.1\r\nHost: localhost\r\n\r\n")
		require.NoError(t, err)
		wait := testtime.Patience
		if len(open) > 40 {
			wait = time.Second
		}
		if err := ask(c, wait); err != nil {
			require.True(t, errors.Is(err, os.ErrDeadlineExceeded), err)
			waiting = c
			break
		}
	}
	require.NotNil(t, waiting, "the server has accepted all connections")
	require.LessOrEqual(t, len(open)-1, 50)
	fill(t, c, 2) // an existing connection still works, with all files that it needs
	require.NoError(t, open[0].Close())
	require.NoError(t, ask(waiting, testtime.Patience))
	require.NoError(t, open[1].Close())
	for range 200 { // each client leaves its connection open
		c, err := net.Dial("tcp", p.Client)
		require.NoError(t, err)
		open = append(open, c)
		_, err = io.WriteString(c, "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
		require.NoError(t, err)
		require.NoError(t, ask(c, testtime.Patience))
		if len(open) > 60 {
			break
		}
	}
	fill(t, c, 3)
	for _, c := range open {
		_ = c.Close()
	}
	p.Stop()
}

// A server that may open too few files does not start. It reports the reason, and does not change
// the disk.
func TestTooFewFiles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	cmd := exec.Command("sh", "-c", `ulimit -n 150; exec "$0" "$@"`, process.Binary, "--data-dir", dir,
		"--listen-client-urls", "http://"+ports.Free(t),
		"--advertise-client-urls", "http://localhost:1", "--listen-peer-urls", "http://127.0.0.1:0")
	out, err := cmd.CombinedOutput()
	require.Error(t, err)
	require.Equal(t, 1, cmd.ProcessState.ExitCode())
	require.Contains(t, string(out), "file descriptor limit of the process is too low (150)")
	require.NoDirExists(t, dir)
}
