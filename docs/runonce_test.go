//go:build e2e && unix

package docs

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const runOncePage = "cookbook/run-once.md"

// The machine of the page is web-1. After its last command, the job runs again.
func TestCommandsOfTheJobThatRunsOnce(t *testing.T) {
	t.Parallel()
	machine, err := os.Hostname()
	require.NoError(t, err)
	blocks := readBlocks(t, runOncePage)
	for i := range blocks {
		blocks[i].Text = strings.ReplaceAll(blocks[i].Text, "web-1", machine)
	}
	runBlocks(t, append(blocks, blocks[:2]...), emptyServer, "")
}
