//go:build e2e && unix

package docs

import "testing"

func TestCommandsOfRun(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/run.md", emptyServer, "")
}

func TestCommandsOfTheServiceGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/service.md", emptyServer, "cairn services | grep 'services/web .* Traefik'\n")
}
