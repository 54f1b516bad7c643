//go:build e2e && unix

package docs

import "testing"

func TestCommandsOfTheTestingGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/testing.md", "make build\nexport PATH=\"$PWD/bin:$PATH\"\n", "wait $server\n")
}
