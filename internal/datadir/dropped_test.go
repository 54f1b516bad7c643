package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
)

func TestDroppedMembersAreStoredFromFormat4On(t *testing.T) {
	const version1 = "cairn dropped 1\nhttp://b:2380\nhttp://c:2380\n"
	d, urls := Dir{Path: t.TempDir()}, []string{"http://b:2380", "http://c:2380"}
	file := filepath.Join(d.now().Home, droppedFile)
	require.NoError(t, os.Mkdir(d.now().Home, 0o700))
	for _, format := range []string{"3\n", "4\n"} {
		require.NoFileExists(t, file)
		require.NoError(t, d.putMemberFile(layout.FormatFile, format))
		require.NoError(t, d.SaveDropped(urls))
	}
	saved, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, version1, string(saved))
	read, err := d.Dropped()
	require.NoError(t, err)
	require.Equal(t, urls, read)
	require.NoError(t, os.WriteFile(file, []byte("cairn dropped 2\n"), 0o600))
	_, err = d.Dropped()
	require.ErrorContains(t, err, "unknown version")
}
