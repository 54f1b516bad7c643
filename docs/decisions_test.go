package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// decisionInCode matches a reference to a page, with its heading, and one by a number.
var decisionInCode = regexp.MustCompile(
	`docs/decisions/([\w-]+(?:\.md)?)(?:#([\w-]+))?|\b[Dd]ecisions? \d+`)

func TestIndexNamesAllDecisions(t *testing.T) {
	index, err := os.ReadFile("decisions/README.md")
	require.NoError(t, err)
	decisions, err := filepath.Glob("decisions/[^R]*.md")
	require.NoError(t, err)
	require.NotEmpty(t, decisions)
	for _, page := range decisions {
		if name := filepath.Base(page); !strings.Contains(string(index), "("+name+")") {
			t.Errorf("add %s to docs/decisions/README.md", name)
		}
	}
}

// TestLinksHaveTargets checks the references in Markdown.
func TestCodeNamesExistingDecisions(t *testing.T) {
	found := 0
	for _, file := range sourceFiles(t) {
		for _, m := range decisionInCode.FindAllStringSubmatch(textOf(t, file), -1) {
			found++
			if !hasDecision(m[1], m[2]) {
				t.Errorf("%s: %q names no page and heading of docs/decisions", file, m[0])
			}
		}
	}
	require.NotZero(t, found)
}

// hasDecision reports whether the page exists, and has the heading unless that is empty.
func hasDecision(page, name string) bool {
	text, err := os.ReadFile(filepath.Join("decisions", page))
	if err != nil {
		return false
	}
	return name == "" || slices.ContainsFunc(heading.FindAllStringSubmatch(string(text), -1),
		func(h []string) bool { return anchor(h[1]) == name })
}

// sourceFiles returns the files of the repository that may refer to a decision, except Markdown.
func sourceFiles(t *testing.T) (paths []string) {
	kinds := []string{".go", ".proto", ".sh", ".tmpl", ".ts", ".tsx"}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		if slices.Contains(kinds, filepath.Ext(path)) && d.Name() != "decisions_test.go" {
			paths = append(paths, path)
		}
		return err
	})
	require.NoError(t, err)
	return paths
}
