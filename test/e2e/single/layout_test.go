//go:build e2e && linux

package single

import (
	"crypto/sha256"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/release"
	"github.com/cairn-kv/cairn/test/testtime"
)

func hashTree(t *testing.T, dir string) map[string][32]byte {
	out := map[string][32]byte{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		var b []byte
		if err == nil && !d.IsDir() {
			b, err = os.ReadFile(path)
		}
		out[path] = sha256.Sum256(b)
		return err
	}))
	return out
}

func (p server) filledKeys() int64 {
	got, err := p.Connect().Get(testtime.Context(p.T), "key", clientv3.WithPrefix())
	require.NoError(p.T, err)
	return got.Count
}

func TestANewerFormatIsRefused(t *testing.T) {
	t.Parallel()
	p := start(t)
	p.Kill()
	require.NoError(t, os.WriteFile(filepath.Join(p.Dir, "member", "format"), []byte("99\n"),
		0o600))
	root := filepath.Dir(p.Dir)
	before, other := hashTree(t, root), filepath.Join(root, "other")
	p.PeerTLS = true
	require.Contains(t, p.Refusal("--peer-auto-tls", "--force-new-cluster"), "has format 99")
	for _, args := range [][]string{
		{"verify", "--data-dir", p.Dir},
		{"inspect", "wal", p.Dir},
		{"inspect", "db", filepath.Join(p.Dir, "member", "db")},
		{"export", "--data-dir", p.Dir, "--etcd-dir", other, "--for", "3.7"},
		{"restore", p.Dir, "--data-dir", other},
	} {
		out, err := exec.Command(process.Binary, args...).CombinedOutput()
		require.Error(t, err, args)
		require.Contains(t, string(out), "has format 99", args)
	}
	require.Equal(t, before, hashTree(t, root))
}

// These releases do not read the format number. They would drop entries that they do not know.
func TestReleasesWithoutAFormatRefuse(t *testing.T) {
	t.Parallel()
	p := start(t)
	fill(t, p.Connect(), 5)
	p.Kill()
	before := hashTree(t, p.Dir)
	for _, commit := range []string{"bf1506c9", "bc8fa494"} {
		program, err := release.Build(commit)
		require.NoError(t, err)
		out, err := exec.CommandContext(testtime.Context(t), program, p.Cmd.Args[1:]...).
			CombinedOutput()
		require.Error(t, err)
		require.Contains(t, string(out), "for a newer cairn")
		require.Equal(t, before, hashTree(t, p.Dir))
	}
	p.Start()
	require.EqualValues(t, 5, p.filledKeys())
}

func TestRescueAfterALostLog(t *testing.T) {
	t.Parallel()
	p := start(t)
	fill(t, p.Connect(), 20)
	p.Stop()
	require.NoError(t, os.RemoveAll(filepath.Join(p.Dir, "member", "wal")))
	old, before := p.Dir, hashTree(t, p.Dir)
	require.Contains(t, p.Refusal(), "cairn restore "+old)
	p.Dir += "-new"
	out, err := exec.Command(process.Binary, "restore", old, "--data-dir", p.Dir,
		"--initial-advertise-peer-urls", p.PeerURL()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "after revision 21 may be missing")
	require.Equal(t, before, hashTree(t, old))
	p.Start()
	require.EqualValues(t, 20, p.filledKeys())
}

func TestRootLeavesTheFilesToTheirOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	t.Parallel()
	const user = 4321
	p := process.NewMember(t, "default")
	require.NoError(t, os.CopyFS(filepath.Join(p.Dir, "member"),
		os.DirFS("../../../internal/datadir/testdata/etcd-3.7")))
	for path := range hashTree(t, p.Dir) {
		require.NoError(t, os.Chown(path, user, user))
	}
	for _, end := range []func(){p.Stop, p.Kill} {
		p.Start("--force-new-cluster")
		fill(t, p.Connect(), 5)
		end()
		for path := range hashTree(t, p.Dir) {
			info, err := os.Stat(path)
			require.NoError(t, err)
			require.EqualValues(t, user, info.Sys().(*syscall.Stat_t).Uid, path)
		}
	}
}

func TestARefusalNamesTheLogOfARestoreWithoutWALDir(t *testing.T) {
	t.Parallel()
	p := start(t)
	fill(t, p.Connect(), 5)
	p.Stop()
	source := p.Dir
	p.Dir += "-new"
	process.Background(t, process.Binary, "restore", source, "--data-dir", p.Dir,
		"--initial-advertise-peer-urls", p.PeerURL()).AwaitSuccess(t)

	restored, wanted := filepath.Join(p.Dir, "member", "wal"), filepath.Join(p.Dir, "wal")
	refusal := p.Refusal("--wal-dir", wanted)
	require.Contains(t, refusal, "there is one in "+restored)
	require.Contains(t, refusal, "move its files to "+wanted)
	require.NoError(t, os.Rename(restored, wanted))
	p.Start("--wal-dir", wanted)
	require.EqualValues(t, 5, p.filledKeys())
}
