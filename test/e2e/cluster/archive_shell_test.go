//go:build e2e && unix

package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// terminal is the shell into which a user pastes what cairn has printed.
type terminal struct {
	t   *testing.T
	dir string
	env []string
}

func newTerminal(t *testing.T, env ...string) *terminal {
	dir := t.TempDir()
	require.NoError(t, os.Symlink(process.Binary, filepath.Join(dir, "cairn")))
	return &terminal{t, dir, append(env, "PATH="+dir+":"+os.Getenv("PATH"), "TMPDIR="+dir)}
}

func (s *terminal) command(line string) *exec.Cmd {
	cmd := exec.Command("bash", "-c", "exec "+line)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// launch makes a line the process of a member.
func (s *terminal) launch(m *process.Member, line string) {
	require.NoError(s.t, m.Run(s.command(line)))
}

// exits runs a line, and checks its exit code.
func (s *terminal) exits(code int, line string) string {
	s.t.Helper()
	m := &process.Member{T: s.t, Name: line}
	s.launch(m, line)
	defer m.Kill()
	m.AwaitEnd()
	require.Equal(s.t, code, m.Cmd.ProcessState.ExitCode(), "%s\n%s", line, m.Out)
	return m.Out.String()
}

func (s *terminal) run(line string) string {
	s.t.Helper()
	return s.exits(0, line)
}

// printed returns the first match of a pattern, up to the end of its line.
func printed(t *testing.T, out, pattern string) string {
	t.Helper()
	line := regexp.MustCompile("(?m)" + pattern + ".*").FindString(out)
	require.NotEmpty(t, line, "no %s in:\n%s", pattern, out)
	return line
}

// contents returns all keys of a member, and its revision.
func contents(t *testing.T, m *process.Member) (map[string]string, int64) {
	c := m.Connect()
	r, err := c.Get(testtime.Context(t), "", clientv3.WithPrefix())
	require.NoError(t, err)
	require.NoError(t, c.Close())
	all := map[string]string{}
	for _, kv := range r.Kvs {
		all[string(kv.Key)] = string(kv.Value)
	}
	return all, r.Header.Revision
}

func requireContents(t *testing.T, m *process.Member, want map[string]string) {
	t.Helper()
	got, _ := contents(t, m)
	require.Equal(t, want, got)
}
