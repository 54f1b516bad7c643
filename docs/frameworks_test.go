//go:build e2e && unix

package docs

import "testing"

func TestCommandsOfTheFrameworksGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/frameworks.md", emptyServer, "cairn services | grep 'Kratos *version=v2'\n")
}
