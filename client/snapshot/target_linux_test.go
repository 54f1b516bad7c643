package snapshot

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// The text of /proc/PID/root is "/", but the link leads into a container. A deleted directory gives
// such a link without privileges.
func TestTheTextOfALinkInProcDoesNotChangeTheTarget(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("dir", 0o700))
	require.NoError(t, os.Mkdir("dir (deleted)", 0o700))
	dir, err := os.Open("dir")
	require.NoError(t, err)
	defer func() { _ = dir.Close() }()
	require.NoError(t, os.Remove("dir"))

	path := fmt.Sprintf("/proc/self/fd/%d/a.db", dir.Fd())
	target, direct, err := resolveTarget(path)
	require.NoError(t, err)
	require.Equal(t, path, target)
	require.False(t, direct)
}
