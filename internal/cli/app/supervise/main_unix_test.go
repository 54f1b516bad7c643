//go:build unix

package supervise

import (
	"go/build"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Go sets up all that this package imports before the supervisor begins.
func TestTheSupervisorWaitsForNoLargePackage(t *testing.T) {
	own, err := build.ImportDir(".", 0)
	require.NoError(t, err)
	for _, path := range own.Imports {
		if inner, ok := strings.CutPrefix(path, "github.com/cairn-kv/cairn/"); ok {
			require.Contains(t, inner, "internal/base/")
		}
	}
}
