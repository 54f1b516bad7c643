//go:build long

package rules

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// suitesOfSteps returns the suite of each step of .ci/run.
func suitesOfSteps(t *testing.T) map[string]string {
	script, err := os.ReadFile(filepath.Join(root, ".ci/run"))
	require.NoError(t, err)

	declaration := regexp.MustCompile(`(?m)^(suite|step) (\S+)`)
	suites := map[string]string{}
	suite := ""
	for _, m := range declaration.FindAllStringSubmatch(string(script), -1) {
		if m[1] == "suite" {
			suite = m[2]
		} else {
			suites[m[2]] = suite
		}
	}
	require.NotEmpty(t, suites)
	return suites
}

func TestEachStepBelongsToACommand(t *testing.T) {
	known := []string{"change", "release", "nightly", "search", "bench", "internet"}
	for step, suite := range suitesOfSteps(t) {
		assert.Contains(t, known, suite, "no command runs the step %s", step)
	}
}

func TestAReleaseChecksEachGuarantee(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/verification.md"))
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "\n## Guarantees\n")
	table, _, _ = strings.Cut(table, "\n## ")
	rows := regexp.MustCompile(`(?m)^\|.*`).FindAllString(table, -1)
	require.Greater(t, len(rows), 10)

	var code strings.Builder
	sources(t, func(_, text string) { code.WriteString(text) })
	suites := suitesOfSteps(t)
	testName := regexp.MustCompile(`\bTest[A-Z]\w+`)

	for _, row := range rows[2:] {
		cells := strings.Split(strings.Trim(row, "| "), " | ")
		require.Len(t, cells, 3, "a row has a guarantee, its tests and their steps")
		for _, name := range testName.FindAllString(cells[1], -1) {
			assert.True(t, strings.Contains(code.String(), "\nfunc "+name+"("), "%s is gone", name)
		}
		for step := range strings.SplitSeq(cells[2], ", ") {
			assert.Contains(t, []string{"change", "release"}, suites[strings.Trim(step, "`")],
				"%s is no step of \".ci/run release\": %s", step, cells[0])
		}
	}
}
