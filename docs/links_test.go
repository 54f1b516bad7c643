package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
)

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	fence   = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
)

// pages returns all Markdown files of the repository.
func pages(t *testing.T) (paths []string) {
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		if strings.HasSuffix(path, ".md") {
			paths = append(paths, path)
		}
		return err
	})
	require.NoError(t, err)
	return paths
}

// anchor is the name that GitHub gives to a heading: letters, digits, "-" and "_", in lower case.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-', r == '_', unicode.IsLetter(r), unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

func TestLinksHaveTargets(t *testing.T) {
	for _, page := range pages(t) {
		b, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, m := range link.FindAllStringSubmatch(fence.ReplaceAllString(string(b), ""), -1) {
			target, name, _ := strings.Cut(m[1], "#")
			if strings.Contains(target, "://") {
				continue
			}
			file := page
			if target != "" {
				file = filepath.Join(filepath.Dir(page), target)
			}
			info, err := os.Stat(file)
			if err != nil {
				t.Errorf("%s: the file of the link %s does not exist", page, m[1])
				continue
			}
			if name == "" || info.IsDir() {
				continue
			}
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			found := false
			for _, h := range heading.FindAllStringSubmatch(fence.ReplaceAllString(string(text),
				""), -1) {
				found = found || anchor(h[1]) == name
			}
			if !found {
				t.Errorf("%s: the heading of the link %s does not exist", page, m[1])
			}
		}
	}
}

func TestPrintedPagesExist(t *testing.T) {
	names := regexp.MustCompile(`docs/(guide/[\w-]+\.md)`).FindAllStringSubmatch(printed(t), -1)
	require.NotEmpty(t, names)
	for _, m := range names {
		require.FileExists(t, m[1])
	}
}

// Each page is in an index. That of the manual is the menu of the site, too.
func TestIndexesNameAllPages(t *testing.T) {
	for _, language := range []string{"", "zh/"} {
		var listed []string
		for _, index := range []string{"README.md", "cookbook/README.md", "internals.md"} {
			for _, m := range link.FindAllStringSubmatch(textOf(t, language+index), -1) {
				target := filepath.Join(filepath.Dir(language+index), m[1])
				listed = append(listed, strings.TrimPrefix(filepath.ToSlash(target), language))
			}
		}

		for _, pattern := range []string{"*.md", "guide/*.md", "cookbook/*.md", "format/*.md"} {
			pages, err := filepath.Glob(pattern)
			require.NoError(t, err)
			require.NotEmpty(t, pages)
			for _, page := range pages {
				if !slices.Contains(listed, filepath.ToSlash(page)) {
					t.Errorf("add %s to an index in docs/%s", page, language)
				}
			}
		}
	}
}
