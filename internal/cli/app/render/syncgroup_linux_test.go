package render

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/clitest"
)

func TestASyncGroupTakesOnlyManyFilesOfItsFileSystem(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	require.NoError(t, err)
	defer func() { _ = root.Close() }()
	require.Nil(t, newSyncGroup(root, manyFiles-1))
	group := newSyncGroup(root, manyFiles)
	if group == nil {
		t.Skip("this file system has no sync as a whole")
	}

	other, err := os.Open("/proc/self/stat")
	require.NoError(t, err)
	defer func() { _ = other.Close() }()
	require.Error(t, group.join(other), "it has to get its own sync, which /proc refuses")
	require.False(t, group.joined.Load())
	_, err = stageIn(group, root, "", "a", nil, private)
	require.NoError(t, err)
	require.True(t, group.joined.Load())
	require.NoError(t, group.finish())
}

func TestManyFilesInManyFolders(t *testing.T) {
	m, dir, want := clitest.Start(t, commands), t.TempDir(), files{}
	var pairs []string
	for i := range manyFiles {
		path := fmt.Sprint(i, "/file")
		want[path], pairs = path, append(pairs, "app/"+path, path)
	}
	m.Put(0, pairs...)
	m.OK("render app " + dir)
	require.Equal(t, want, filesIn(t, dir))
}
