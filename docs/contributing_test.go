package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestIndexesNameAllTestFolders(t *testing.T) {
	for _, top := range []string{"../test/", "../compat/"} {
		index := textOf(t, top+"README.md")
		folders := map[string]bool{}
		for _, pattern := range []string{"*/*", "e2e/*/*"} {
			files, err := filepath.Glob(top + pattern)
			require.NoError(t, err)
			for _, file := range files {
				folders[strings.TrimPrefix(filepath.ToSlash(filepath.Dir(file)), top)] = true
			}
		}
		require.NotEmpty(t, folders)
		for folder := range folders {
			if !strings.Contains(index, "\n| `"+folder+"` |") {
				t.Errorf("add a row for %s to %sREADME.md", folder, top)
			}
		}
	}
}

func TestTheRecipesNameFilesThatExist(t *testing.T) {
	path := regexp.MustCompile("`((?:internal|client|compat|console|docs|test)/[\\w/.-]+)`")
	recipes := textOf(t, "contributing/changes.md")
	paths := path.FindAllStringSubmatch(recipes, -1)
	require.Greater(t, len(paths), 20)
	for _, m := range paths {
		_, err := os.Stat("../" + m[1])
		assert.NoError(t, err)
	}
}

func TestEachMakeTargetHasHelp(t *testing.T) {
	targets := regexp.MustCompile(`(?m)^[a-z0-9-]+:.*`).FindAllString(textOf(t, "../Makefile"), -1)
	require.NotEmpty(t, targets)
	for _, target := range targets {
		assert.Contains(t, target, " ## ", "make help prints the text after this mark")
	}
}
