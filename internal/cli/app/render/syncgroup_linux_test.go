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
	require.Error(t, group.join(other), "it has to get its own sync, which /proc refuses")
	require.NoError(t, group.finish())
}

// A new process has to look at all files, but most of them are right. A sync of the file system
// would wait for the writes of all other programs.
func TestOnlyManyWrittenFilesSyncTheFileSystem(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	require.NoError(t, err)
	defer func() { _ = root.Close() }()
	for written, asAWhole := range map[int]bool{0: false, 1: false, manyFiles: true} {
		group := newSyncGroup(root, 2*manyFiles)
		if group == nil {
			t.Skip("this file system has no sync as a whole")
		}
		for i := range written {
			_, err = stageIn(group, root, "", fmt.Sprint(i), nil, private)
			require.NoError(t, err)
		}
		require.NoError(t, group.dir.Close()) // so a sync as a whole fails
		require.Equal(t, asAWhole, group.finish() != nil, "%d files", written)
	}

	group := newSyncGroup(root, manyFiles)
	_, err = stageIn(group, root, "", "a", nil, private)
	require.NoError(t, err)
	require.NoError(t, group.few[0].Close())
	require.ErrorContains(t, group.finish(), "sync "+group.dir.Name(), "its own sync")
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
