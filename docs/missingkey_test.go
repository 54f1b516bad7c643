//go:build e2e && unix

package docs

import "testing"

func TestCommandsOfTheMissingKeyGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/missing-key.md", emptyServer, "")
}
