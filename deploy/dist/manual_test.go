package main

import (
	"os"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	releases "github.com/cairn-kv/cairn/test/release"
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

// The user of a package has no git history, so the package must have the steps of each release.
func TestPackagesHaveTheNotesOfEachRelease(t *testing.T) {
	tracked, err := git("-C", "../..", "ls-files", "-z")
	if err != nil {
		t.Skip("packages are built only in a clone:", err)
	}
	files, err := manual(os.DirFS("../.."), strings.Split(tracked, "\x00"), "")
	require.NoError(t, err)
	pages := map[string]string{}
	for _, f := range files {
		pages[f.name] = string(f.content)
	}

	// The first release has no steps for an upgrade.
	for _, r := range releases.All[1:] {
		if !strings.Contains(pages["CHANGELOG.md"], "\n## "+r.Version+"\n") {
			assert.NotEmpty(t, pages["docs/releases/"+r.Version+".md"],
				"link docs/releases/%s.md in the changelog", r.Version)
		}
	}
	for name, content := range pages {
		if path.Ext(name) == ".md" && strings.Contains(content, "git show") {
			t.Errorf("%s sends its reader to git: put that text on a page", name)
		}
	}
}
