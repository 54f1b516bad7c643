//go:build e2e && linux

package single

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// withLogPipe returns a member whose stderr is a named pipe, and the end for its reader.
func withLogPipe(t *testing.T) (*process.Member, *os.File) {
	name := t.TempDir() + "/log"
	require.NoError(t, unix.Mkfifo(name, 0o600))
	reader, err := os.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = reader.Close() })
	m := process.NewMember(t, "default")
	m.Under = []string{"sh", "-c", `exec "$@" 2>"$0"`, name}
	m.Start()
	return m, reader
}

// compactOften makes log lines on the path of the writes.
func compactOften(m *process.Member, times int) {
	c, ctx := m.Connect(), testtime.Context(m.T)
	for i := range times {
		put, err := c.Put(ctx, "key", fmt.Sprint(i))
		require.NoError(m.T, err)
		_, err = c.Compact(ctx, put.Header.Revision)
		require.NoError(m.T, err)
	}
}

func TestALogThatNobodyReads(t *testing.T) {
	t.Parallel()
	m, reader := withLogPipe(t)
	filler, err := unix.Open(reader.Name(), unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	require.NoError(t, err)
	for err == nil {
		_, err = unix.Write(filler, []byte{'\n'})
	}
	require.ErrorIs(t, err, unix.EAGAIN)
	require.NoError(t, unix.Close(filler))
	compactOften(m, 20)
	m.Stop()
}

func TestALogWhoseReaderHasGone(t *testing.T) {
	t.Parallel()
	m, reader := withLogPipe(t)
	require.NoError(t, reader.Close())
	compactOften(m, 3)
	counted := regexp.MustCompile(`cairn_log_lines_dropped_total [1-9]`)
	testtime.Until(t, "the metric", func() bool {
		resp, page, err := m.Page("/metrics", testtime.Patience)
		return err == nil && resp.StatusCode == http.StatusOK && counted.MatchString(page)
	})
	m.Stop()
}

func TestTheLastLinesArrive(t *testing.T) {
	t.Parallel()
	m, reader := withLogPipe(t)
	m.Stop()
	require.NoError(t, os.WriteFile(m.Dir+"/member/format", []byte("99\n"), 0o600))
	m.Refusal()
	out, err := io.ReadAll(reader)
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	require.Contains(t, lines[len(lines)-2], `"level":"fatal"`)
	require.Contains(t, lines[len(lines)-1], "cairn: failed to start")
}

func TestACommandStillEndsAtAClosedPipe(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	require.NoError(t, r.Close())
	cmd := exec.Command(process.Binary, "--version")
	cmd.Stdout = w
	require.ErrorContains(t, cmd.Run(), "broken pipe")
	require.NoError(t, w.Close())
}
