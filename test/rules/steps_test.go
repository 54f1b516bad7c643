//go:build long

package rules

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type ciStep struct {
	suite   string
	command []string
}

// ciSteps returns the steps of .ci/run by their names. Bash expands their variables.
func ciSteps(t *testing.T) map[string]ciStep {
	script, err := os.ReadFile(filepath.Join(root, ".ci/run"))
	require.NoError(t, err)
	_, declarations, _ := strings.Cut(string(script), "\n. .ci/commands.sh\n")
	const printer = `suite() { suite=$1; }; step() { echo "$1 $suite ${*:5}"; }; main() { :; };`
	out, err := exec.Command("bash", "-ec", printer+declarations).Output()
	require.NoError(t, err)

	steps := map[string]ciStep{}
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		steps[words[0]] = ciStep{words[1], words[2:]}
	}
	require.NotEmpty(t, steps)
	return steps
}

// flag returns the value of a flag of "go test", or "".
func (s ciStep) flag(name string) string {
	for i, word := range s.command {
		if word == "-"+name || word == "-test."+name {
			return s.command[i+1]
		}
	}
	return ""
}

// runs reports whether the step selects a test by its name, its folder and the tag of its source.
func (s ciStep) runs(test, dir, source string) bool {
	matches := func(flag string) bool { return regexp.MustCompile(s.flag(flag)).MatchString(test) }
	has := func(word string) bool { return slices.Contains(s.command, word) }
	tag := regexp.MustCompile(`(?m)^//go:build .*\b(long|e2e)\b`).FindStringSubmatch(source)
	pkg, inCompat := strings.CutPrefix(dir, "compat/")
	switch {
	case !matches("run"), s.flag("skip") != "" && matches("skip"):
		return false
	case has(dir + "/run.sh"): // the script sets the tag
		return true
	case tag != nil && !strings.Contains(s.flag("tags"), tag[1]):
		return false
	case s.command[len(s.command)-1] == "compat": // all packages without a step of their own
		return inCompat
	default:
		return inCompat == has("-C") && (has("./"+pkg) || has("./..."))
	}
}

func TestEachStepBelongsToACommand(t *testing.T) {
	known := []string{"change", "release", "nightly", "search", "bench", "internet"}
	for name, step := range ciSteps(t) {
		assert.Contains(t, known, step.suite, "no command runs the step %s", name)
	}
}

func TestAReleaseChecksEachGuarantee(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/verification.md"))
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "\n## Guarantees\n")
	table, _, _ = strings.Cut(table, "\n## ")
	rows := regexp.MustCompile(`(?m)^\|.*`).FindAllString(table, -1)
	require.Greater(t, len(rows), 10)

	files := map[string]string{}
	sources(t, func(path, text string) { files[path] = text })
	steps := ciSteps(t)
	testName := regexp.MustCompile(`\bTest[A-Z]\w+`)

	for _, row := range rows[2:] {
		cells := strings.Split(strings.Trim(row, "| "), " | ")
		require.Len(t, cells, 3, "a row has a guarantee, its tests and their steps")
		missing := testName.FindAllString(cells[1], -1)
		for name := range strings.SplitSeq(cells[2], ", ") {
			step := steps[strings.Trim(name, "`")]
			require.Contains(t, []string{"change", "release"}, step.suite,
				"%s is no step of \".ci/run release\": %s", name, cells[0])
			for path, text := range files {
				missing = slices.DeleteFunc(missing, func(test string) bool {
					return strings.Contains(text, "\nfunc "+test+"(") &&
						step.runs(test, filepath.Dir(path), text)
				})
			}
		}
		assert.Empty(t, missing, "these tests are gone, or do not run in %s", cells[2])
	}
}

func TestThePageSaysWhichStepsAReleaseHasPassed(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/verification.md"))
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "\n## What a release has passed\n")
	table, _, _ = strings.Cut(table, "\n## ")
	rows := regexp.MustCompile(`(?m)^\|.*`).FindAllString(table, -1)
	require.Greater(t, len(rows), 10)

	steps := ciSteps(t)
	stepName := regexp.MustCompile("`(.+?)`")
	for _, row := range rows[2:] {
		cells := strings.Split(row, "|")
		for column, suites := range map[int][]string{2: {"change", "release"}, 3: {"nightly"}} {
			for _, name := range stepName.FindAllStringSubmatch(cells[column], -1) {
				assert.Contains(t, suites, steps[name[1]].suite, "the step %s", name[1])
			}
		}
	}
}
