//go:build e2e && linux

package single

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Without --delete, the copy keeps a half-written segment, and tables and manifests of the
// database that the member has deleted since.
func TestMoveWithTwoPassesOfRsync(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("rsync"); err != nil {
		require.Empty(t, os.Getenv("CI"), "the test needs rsync")
		t.Skip("the test needs rsync")
	}
	m, target := process.StartSingle(t), t.TempDir()
	c := m.Connect()
	rsync := func() {
		cmd := exec.Command("rsync", "-a", "--checksum", m.Dir+"/", target)
		out, _ := cmd.CombinedOutput()
		const filesVanished = 24
		require.Contains(t, []int{0, filesVanished}, cmd.ProcessState.ExitCode(), "%s", out)
	}
	puts := 0
	put := func() {
		puts++
		_, err := c.Put(testtime.Context(t), fmt.Sprint(puts%3),
			strings.Repeat(rand.Text(), 20_000))
		require.NoError(t, err)
	}
	restart := func() {
		m.Stop()
		m.Start()
		c = m.Connect()
	}
	put()
	restart()
	put()
	rsync()
	for more := true; more; put() {
		second, _ := filepath.Glob(filepath.Join(m.Dir, "member/wal/*1-*.wal"))
		more = len(second) == 0
	}
	_, err := c.Defragment(testtime.Context(t), m.URL())
	require.NoError(t, err)
	restart()
	put()
	want, err := c.Get(testtime.Context(t), "", clientv3.WithPrefix())
	require.NoError(t, err)
	m.Stop()
	rsync()

	out, err := exec.Command(process.Binary, "verify", "--data-dir", target).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "no start needs")
	m.Dir = target
	for _, warns := range []bool{true, false} {
		m.Start()
		got, err := m.Connect().Get(testtime.Context(t), "", clientv3.WithPrefix())
		require.NoError(t, err)
		require.Equal(t, want.Kvs, got.Kvs)
		m.Stop()
		require.Equal(t, warns, strings.Contains(m.Out.String(), "no start needs"))
	}
}
