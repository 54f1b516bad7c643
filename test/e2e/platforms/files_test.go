//go:build e2e

package platforms

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/snapshot"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A save closes its file before it renames it. From then on, only its lock protects the file.
func TestASaveRemovesOnlyAbandonedFiles(t *testing.T) {
	m := process.StartSingle(t)
	c, err := client.New(client.Config{Endpoints: []string{m.URL()}})
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	path := filepath.Join(t.TempDir(), "backup.db")
	abandoned := path + ".1" + snapshot.PartSuffix

	checked := errors.New("the second save has ended")
	saveAgain := func(first *os.File, _ *client.SnapshotResponse) (int64, error) {
		require.NoError(t, first.Close())
		require.NoError(t, os.WriteFile(abandoned, nil, 0o600))
		out, err := exec.Command(process.Binary, "ctl", "--endpoints", m.URL(),
			"snapshot", "save", path).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.FileExists(t, path)
		require.NoFileExists(t, abandoned)
		require.NoError(t, os.Rename(first.Name(), path), "the first save can go on")
		return 0, checked
	}
	_, err = snapshot.Save(testtime.Context(t), c, path, saveAgain)
	require.ErrorIs(t, err, checked)
}

func TestAFileURLNamesTheLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "member.log")
	url := "file:///" + strings.TrimPrefix(filepath.ToSlash(path), "/")
	m := process.StartSingle(t, "--log-outputs", url)
	testtime.Until(t, "a line in the log", func() bool {
		log, _ := os.ReadFile(path) // it may not be there yet
		return strings.Contains(string(log), m.Client)
	})
}
