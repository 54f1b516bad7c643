//go:build e2e && unix

package docs

import "testing"

func TestCommandsOfTheRenderGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/render.md", emptyServer, "grep blue config/color\n")
}
