package main

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestManualHasAllThatTheReadmeReaches(t *testing.T) {
	repository := fstest.MapFS{
		"README.md": {Data: []byte("[a](docs/a.md#top) [b](https://example.com/b) [c](#c)\n" +
			"```go\nNew[T](code)\n```\n")},
		"docs/a.md": {Data: []byte("[back](../README.md) ![picture](a.png) [folder](../alerts/)")},
		"LICENSE":   {}, "docs/a.png": {}, "alerts/all.yaml": {}, "alerts/untracked": {},
		"alerts.go": {},
	}
	reached := []string{"docs/a.png", "README.md", "LICENSE", "docs/a.md", "alerts/all.yaml"}
	var want []file
	for _, name := range reached {
		want = append(want, text("doc/"+name, string(repository[name].Data)))
	}
	files, err := manual(repository, append(reached, "alerts.go"), "doc")
	require.NoError(t, err)
	require.ElementsMatch(t, want, files)

	_, err = manual(repository, reached[1:], "doc")
	require.ErrorContains(t, err, "docs/a.png")
}
