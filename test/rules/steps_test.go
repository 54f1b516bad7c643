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

// maxSteps is what one maintainer can keep in mind.
const maxSteps = 40

var quoted = regexp.MustCompile("`(.+?)`")

type ciCommand []string

type ciStep struct {
	suite    string
	commands []ciCommand
	names    []string // of the commands. An only command has that of its step
}

// ciSteps returns the steps of .ci/run by their names. Bash expands their variables.
func ciSteps(t *testing.T) map[string]ciStep {
	script, err := os.ReadFile(filepath.Join(root, ".ci/run"))
	require.NoError(t, err)
	_, declarations, _ := strings.Cut(string(script), "\n. .ci/commands.sh\n")
	const printer = `suite() { suite=$1; }; without_pages() { :; }; main() { :; }
		step() { name=$1; [ $# = 3 ] || part "$1" "${@:4}"; }; part() { echo "$name $suite $*"; };`
	out, err := exec.Command("bash", "-ec", printer+declarations).Output()
	require.NoError(t, err)

	steps := map[string]ciStep{}
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		step := steps[words[0]]
		steps[words[0]] = ciStep{words[1], append(step.commands, words[3:]),
			append(step.names, words[2])}
	}
	require.NotEmpty(t, steps)
	return steps
}

// flag returns the value of a flag of "go test", or "".
func (c ciCommand) flag(name string) string {
	for i, word := range c {
		if word == "-"+name || word == "-test."+name {
			return c[i+1]
		}
	}
	return ""
}

// runs reports whether the command selects a test by its name, its folder and its build tag.
func (c ciCommand) runs(test, dir, source string) bool {
	matches := func(flag string) bool { return regexp.MustCompile(c.flag(flag)).MatchString(test) }
	has := func(word string) bool { return slices.Contains(c, word) }
	tag := regexp.MustCompile(`(?m)^//go:build .*\b(long|e2e)\b`).FindStringSubmatch(source)
	pkg, inCompat := strings.CutPrefix(dir, "compat/")
	switch {
	case !matches("run"), c.flag("skip") != "" && matches("skip"):
		return false
	case has(dir + "/run.sh"): // the script sets the tag
		return true
	case tag != nil && !strings.Contains(c.flag("tags"), tag[1]):
		return false
	case c[len(c)-1] == "compat": // all packages that no other command names
		return inCompat
	default:
		return inCompat == has("-C") && (has("./"+pkg) || has("./..."))
	}
}

func TestEachStepBelongsToACommand(t *testing.T) {
	known := []string{"change", "release", "nightly", "search", "bench", "internet"}
	steps := ciSteps(t)
	assert.LessOrEqual(t, len(steps), maxSteps, "add the command to a step of its subject")
	for name, step := range steps {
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
						slices.ContainsFunc(step.commands, func(c ciCommand) bool {
							return c.runs(test, filepath.Dir(path), text)
						})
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
	for _, row := range rows[2:] {
		cells := strings.Split(row, "|")
		for column, suites := range map[int][]string{2: {"change", "release"}, 3: {"nightly"}} {
			for _, name := range quoted.FindAllStringSubmatch(cells[column], -1) {
				assert.Contains(t, suites, steps[name[1]].suite, "the step %s", name[1])
			}
		}
	}
}

// runnableNames returns the names of all steps, and of their parts.
func runnableNames(t *testing.T) (names []string) {
	for name, step := range ciSteps(t) {
		names = append(append(names, name), step.names...)
	}
	return names
}

func TestTheIndexesOfTheTestsNameOnlyStepsThatExist(t *testing.T) {
	known := runnableNames(t)
	table := regexp.MustCompile("(?m) step of `.ci/run` \\|\n((?:\\|.*\n)+)")
	for _, index := range []string{"test/README.md", "compat/README.md"} {
		page, err := os.ReadFile(filepath.Join(root, index))
		require.NoError(t, err)
		rows := table.FindStringSubmatch(string(page))
		require.NotNil(t, rows, "%s has lost its column of steps", index)
		for row := range strings.Lines(rows[1]) {
			cells := strings.Split(row, "|")
			for _, name := range quoted.FindAllStringSubmatch(cells[len(cells)-2], -1) {
				assert.Contains(t, known, name[1], index)
			}
		}
	}
}

func TestEachPrintedStepExists(t *testing.T) {
	out, err := exec.Command("git", "-C", root, "grep", "-ohE", "[`\"]\\.ci/run( [a-z][a-z0-9-]*)+",
		"--", ":!test/rules").Output()
	require.NoError(t, err)
	known := []string{"release", "nightly", "search", "bench", "list", "nightly-results"}
	known = append(known, runnableNames(t)...)
	for line := range strings.Lines(string(out)) {
		assert.Subset(t, known, strings.Fields(line)[1:], "%s", line)
	}
}
