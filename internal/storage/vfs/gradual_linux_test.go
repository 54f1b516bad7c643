package vfs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

const largeSize = 5 * freeStep

func largeFile(t *testing.T, dir string, n int) string {
	name := filepath.Join(dir, fmt.Sprint(n))
	require.NoError(t, os.WriteFile(name, nil, FileMode))
	require.NoError(t, os.Truncate(name, largeSize))
	return name
}

func TestGradualLeavesFilesThatOthersUse(t *testing.T) {
	dir, g := t.TempDir(), NewGradual()
	linked, read := largeFile(t, dir, 1), largeFile(t, dir, 2)
	require.NoError(t, os.Link(linked, linked+".backup"))
	reader, err := os.Open(read)
	require.NoError(t, err)
	defer reader.Close()

	require.NoError(t, g.Remove(linked))
	require.NoError(t, g.Remove(read))
	g.Drain()
	info, err := os.Stat(linked + ".backup")
	require.NoError(t, err)
	require.EqualValues(t, largeSize, info.Size())
	info, err = reader.Stat()
	require.NoError(t, err)
	require.EqualValues(t, largeSize, info.Size())
}

func TestGradualFreesEverything(t *testing.T) {
	dir, g := t.TempDir(), NewGradual()
	for n := range 2 * maxRemoved {
		name := largeFile(t, dir, n)
		require.NoError(t, g.Remove(name))
		require.True(t, IsNotExist(g.Remove(name)))
	}
	g.Close()
	open, err := filepath.Glob("/proc/self/fd/*")
	require.NoError(t, err)
	for _, fd := range open {
		target, _ := os.Readlink(fd)
		require.NotContains(t, target, dir)
	}
}
