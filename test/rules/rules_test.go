//go:build long

// Package rules compares comments and tests with the specification in docs/spec.
package rules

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

const root = "../.."

var (
	// definition is the row of a table in docs/spec that defines a rule.
	definition = regexp.MustCompile(`(?m)^\| ([A-Z]-C?[0-9]{2,3}) \|`)
	// heading is a numbered heading in docs/spec.
	heading = regexp.MustCompile(`(?m)^##+ ([0-9]+(?:\.[0-9]+)?)\.? `)
	// rule is the name of a rule, or a range such as "D-01 to D-10".
	rule = regexp.MustCompile(`\b([A-Z]-C?)([0-9]{2,3})\b(?: to ([A-Z]-C?)([0-9]{2,3})\b)?`)
	// page is the name of a Markdown file, with the sections or the heading that a comment cites.
	page = regexp.MustCompile(
		`([\w./-]+\.md)(?:,? sections? ([0-9][0-9.]*(?:(?:,| to| and| or)+ [0-9][0-9.]*)*)` +
			`|,? ("[^"]+"|(?i:appendix|chapter|table|part) [A-Z0-9]+\b))?`)
	section = regexp.MustCompile(`[0-9]+(?:\.[0-9]+)?`)
	// curves are names of elliptic curves, which look like rules.
	curves = []string{"P-224", "P-256", "P-384", "P-521"}
)

// spec returns the rules and the sections that docs/spec defines. The keys of the first map are
// names of rules, those of the second one are as "v2-http.md 3.4".
func spec(t *testing.T) (rules map[string]string, sections map[string]bool) {
	rules = map[string]string{}
	sections = map[string]bool{}
	files, err := filepath.Glob(filepath.Join(root, "docs/spec/*.md"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		name := filepath.Base(file)
		for _, m := range definition.FindAllStringSubmatch(string(b), -1) {
			require.NotContains(t, rules, m[1], "%s defines a rule twice", name)
			rules[m[1]] = name
		}
		for _, m := range heading.FindAllStringSubmatch(string(b), -1) {
			sections[name+" "+m[1]] = true
		}
	}
	return rules, sections
}

// sources calls fn with each Go file and script of the repository.
func sources(t *testing.T, fn func(path, text string)) {
	read := 0
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if slices.Contains([]string{".git", "fuzz", "node_modules", "spec"}, d.Name()) {
				return filepath.SkipDir
			}
			return nil
		}
		if !slices.Contains([]string{".go", ".sh"}, filepath.Ext(path)) {
			return nil
		}
		b, err := os.ReadFile(path)
		read++
		fn(strings.TrimPrefix(path, root+"/"), string(b))
		return err
	})
	require.NoError(t, err)
	require.Greater(t, read, 100)
}

func TestCitedRulesExist(t *testing.T) {
	rules, sections := spec(t)
	sources(t, func(path, text string) {
		for _, m := range rule.FindAllStringSubmatch(text, -1) {
			for _, id := range []string{m[1] + m[2], m[3] + m[4]} {
				if id != "" && rules[id] == "" && !slices.Contains(curves, id) {
					t.Errorf("%s cites %s, which docs/spec does not define", path, id)
				}
			}
		}
		for _, line := range strings.Split(text, "\n") {
			_, comment, _ := strings.Cut(line, "//")
			if strings.Contains(line, "://") {
				continue // a link to a page on the web
			}
			for _, m := range page.FindAllStringSubmatch(comment, -1) {
				title := regexp.MustCompile(`(?im)^#.*` + regexp.QuoteMeta(strings.Trim(m[3], `"`)))
				if cited, ok := readCited(path, m[1]); !ok || m[3] != "" && !title.Match(cited) {
					t.Errorf("%s cites %s, which does not exist", path, m[0])
				}
				for _, s := range section.FindAllString(m[2], -1) {
					if !sections[filepath.Base(m[1])+" "+s] {
						t.Errorf("%s cites %s section %s, which does not exist", path, m[1], s)
					}
				}
			}
		}
	})
}

// readCited reads a page that a comment in the file at path cites. The name is relative to the
// file, to the repository, to docs, or to docs/spec.
func readCited(path, page string) ([]byte, bool) {
	for _, dir := range []string{filepath.Dir(path), ".", "docs", "docs/spec"} {
		if text, err := os.ReadFile(filepath.Join(root, dir, page)); err == nil {
			return text, true
		}
	}
	return nil, false
}

// TestGlossaryNamesExist looks for each Go name of the glossary in the package that it names.
func TestGlossaryNamesExist(t *testing.T) {
	packages := map[string]string{} // the source of each package, by its name
	clause := regexp.MustCompile(`(?m)^package (\w+)$`)
	sources(t, func(path, text string) {
		if m := clause.FindStringSubmatch(text); m != nil {
			packages[m[1]] += text
		}
	})
	glossary, err := os.ReadFile(filepath.Join(root, "docs/internal-terms.md"))
	require.NoError(t, err)
	names := regexp.MustCompile("`(\\w+)\\.(\\w+)`").FindAllStringSubmatch(string(glossary), -1)
	require.Greater(t, len(names), 30)
	for _, m := range names {
		declared := regexp.MustCompile(`(?m)^(type|func)( \(.*\))? ` + m[2] + `\b`)
		if !declared.MatchString(packages[m[1]]) {
			t.Errorf("the glossary names %s.%s, which is not declared", m[1], m[2])
		}
	}
}
