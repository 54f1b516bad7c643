package connections

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// etcd names no history, so render needs a proof for each deletion.
func TestRenderKeepsWhatARestoredEtcdHasLost(t *testing.T) {
	if !*long {
		t.Skip("it needs -long")
	}
	etcd, cairn, err := process.Build()
	require.NoError(t, err)
	etcdutl, err := process.Etcdutl("3.7")
	require.NoError(t, err)
	for _, bump := range []string{"", "--bump-revision 1000 --mark-compacted"} {
		s, err := process.New(etcd, t.TempDir())
		require.NoError(t, err)
		require.NoError(t, s.Start(testtime.Context(t)))
		t.Cleanup(func() { require.NoError(t, s.Kill()) })
		dir := t.TempDir()
		try := func(line string) (string, error) {
			cmd := exec.Command("sh", "-c", `"$0" `+line, cairn.Path)
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "ETCDCTL_ENDPOINTS="+s.Addr)
			out, err := cmd.CombinedOutput()
			return string(out), err
		}
		run := func(lines ...string) {
			for _, line := range lines {
				out, err := try(line)
				require.NoError(t, err, "%s: %s", line, out)
			}
		}
		shown := func() (text string) {
			for _, name := range []string{"a", "b", "c"} {
				content, _ := os.ReadFile(filepath.Join(dir, "out", name))
				text += string(content) + ";"
			}
			return text
		}

		run("put app/a old", "snapshot save backup", "put app/a new", "put app/b b", "put app/c c",
			"render app out", "del app/c", "render app out")
		require.Equal(t, "new;b;;", shown())

		require.NoError(t, s.Stop())
		require.NoError(t, os.RemoveAll(s.DataDir()))
		out, err := exec.Command(etcdutl, append([]string{"snapshot", "restore",
			filepath.Join(dir, "backup"), "--data-dir", s.DataDir(), "--name", s.Name(),
			"--initial-cluster", s.Initial(), "--initial-advertise-peer-urls", s.PeerURL()},
			strings.Fields(bump)...)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.NoError(t, s.Start(testtime.Context(t)))
		for range 6 { // the revision passes that of the files
			run("put x x")
		}
		refusal, err := try("render app out")
		require.Error(t, err, refusal)
		require.Contains(t, refusal,
			`lacks "app/b", and shows no deletion. It has an older value of "app/a"`)
		require.Equal(t, "new;b;;", shown())

		_, confirmation, _ := strings.Cut(refusal, "as they are: cairn ")
		run(confirmation, "render app out")
		require.Equal(t, "old;;;", shown())
	}
}
