package lifecycle

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func strayDataHere() error {
	cfg := &config.Config{Name: "m1", DataDir: "own"}
	cfg.SetFormerDataDirs([]string{"volume"})
	return findStrayData(cfg, slog.New(slog.DiscardHandler))
}

func TestOnlyTheDataOfAnEtcdAreStray(t *testing.T) {
	for file, want := range map[string]string{
		"own/default/member/snap/db": "own/default",
		"own/m1.etcd/member/snap/db": "own/m1.etcd",
		"volume/member/snap/db":      "volume",
		"own/aside/member/snap/db":   "",
		"own/default":                "",
		"own/data/notes":             "",
		"volume/member/notes":        "",
	} {
		t.Chdir(t.TempDir())
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		require.NoError(t, os.WriteFile(file, nil, 0o600))
		if want == "" {
			require.NoError(t, strayDataHere(), file)
		} else {
			require.ErrorContains(t, strayDataHere(), filepath.FromSlash(want)+" has those")
		}
	}
}

func TestAnUnreadableVolumeMayHaveStrayData(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the image is for Linux")
	}
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("volume", 0o700))
	// Unlike a missing permission, a loop stops root, too.
	require.NoError(t, os.Symlink("member", "volume/member"))
	require.NoError(t, strayDataHere(), "a directory of the image")

	require.NoError(t, os.Rename("volume", "disk"))
	require.NoError(t, os.Symlink("disk", "volume"))
	require.ErrorContains(t, strayDataHere(), "volume may have")

	require.NoError(t, os.Remove("volume"))
	require.NoError(t, os.Mkdir("own", 0o700))
	require.NoError(t, os.Rename("disk", "own/default"))
	require.ErrorContains(t, strayDataHere(), "own/default may have")
}

func TestStrayDataStopNoJoin(t *testing.T) {
	for reply, want := range map[ClusterReply]error{
		{}: io.EOF, {Refusal: os.ErrExist}: io.EOF, {Runs: true}: nil,
	} {
		_, err := Decide(Facts{StrayData: io.EOF, Cluster: &reply})
		require.ErrorIs(t, err, want)
	}
}

func TestAMemberStartsBesideDebiansEtcd(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the package is for Linux")
	}
	fs, snap := vfstest.NewMemory(), debianEtcdData+"/member/snap"
	require.NoError(t, fs.MkdirAll(snap, 0o700))
	require.NoError(t, vfs.ReplaceFile(fs, snap+"/db", nil))
	cfg := &config.Config{Name: "m1", DataDir: packageData}
	cfg.SetEnv(config.Env{FS: fs})

	var log strings.Builder
	require.NoError(t, findStrayData(cfg, slog.New(slog.NewTextHandler(&log, nil))))
	require.Contains(t, log.String(), debianEtcdData)
}
