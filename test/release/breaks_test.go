package release

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// goBreak begins a line of breaks.txt that tools/apicheck judges.
const goBreak = "go "

// manualPaths are the pages for users, as git names them.
var manualPaths = []string{"README.md", "examples", "docs/*.md", ":!docs/decisions",
	":!docs/format", ":!docs/internal*", ":!docs/spec", ":!docs/zh"}

func newest() Release { return All[len(All)-1] }

func acceptedBreaks(t *testing.T) (lines []string) {
	text, err := os.ReadFile("breaks.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	return lines
}

// brokenName returns what a program has in its text if the break hits it.
func brokenName(line string) string {
	words := strings.Fields(line)
	last := words[len(words)-1]
	switch words[0] {
	case "go":
		path, _, _ := strings.Cut(line, ": ")
		return path[strings.LastIndexAny(path, " ./")+1:]
	case "command":
		return strings.Join(words[1:], " ")
	case "flag", "default", "type":
		return words[slices.IndexFunc(words, func(w string) bool { return w[0] == '-' })]
	case "metric":
		return words[2]
	case "grpc":
		return last[strings.LastIndex(last, "/")+1:]
	case "exit":
		command, _, _ := strings.Cut(strings.TrimPrefix(line, "exit "), ":")
		return command
	case "json":
		_, field, _ := strings.Cut(line, ": ")
		path, rest, _ := strings.Cut(field, " ")
		if value, ok := strings.CutPrefix(rest, "= "); ok {
			return value
		}
		return strings.TrimSuffix(path[strings.LastIndex(path, ".")+1:], "[]")
	case "key":
		return cmp.Or(keyMark.FindString(last), last)
	}
	return last // a route, a variable or a text
}

// keyMark is the part of a key that does not come from the name of a queue, a job or a service.
var keyMark = regexp.MustCompile(`\.cairn/\w+|taken|failed|last-run|drained`)

// isForScripts reports whether a break is of a kind that needs its upgrade step even if the manual
// does not show the name. The manual says to use -w json, for instance, and lists no fields.
func isForScripts(line string) bool {
	kind, _, _ := strings.Cut(line, " ")
	return slices.Contains([]string{"exit", "json", "env", "key"}, kind)
}

// upgradeSteps returns the sections "Before you upgrade" of all that has come after a release.
func upgradeSteps(changelog, version string) (steps string) {
	since, _, _ := strings.Cut(changelog, "\n## "+version+"\n")
	for _, section := range strings.Split(since, "\n### Before you upgrade\n")[1:] {
		section, _, _ = strings.Cut(section, "\n#")
		steps += section
	}
	return steps
}

func namesWord(text, name string) bool {
	return regexp.MustCompile(`(^|[^\w-])` + regexp.QuoteMeta(name) + `($|[^\w-])`).
		MatchString(text)
}

func manualShows(t *testing.T, commit, name string) bool {
	args := []string{"grep", "--fixed-strings", "-h", "-e", name, commit, "--"}
	lines, err := output("../..", "git", append(args, manualPaths...)...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 {
		return false // git has found no line
	}
	require.NoError(t, err)
	return namesWord(string(lines), name)
}

func TestEachBreakOfTheManualHasItsUpgradeStep(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	require.NoError(t, err)
	steps := upgradeSteps(string(changelog), newest().Version)
	for _, line := range withoutStep(t, acceptedBreaks(t), steps) {
		t.Errorf("programs may use %s: write its step below \"Before you upgrade\" in "+
			"CHANGELOG.md (%s)", brokenName(line), line)
	}
}

// withoutStep returns the breaks that need an upgrade step, and lack it.
func withoutStep(t *testing.T, breaks []string, steps string) []string {
	return slices.DeleteFunc(slices.Clone(breaks), func(line string) bool {
		name := brokenName(line)
		return namesWord(steps, name) ||
			(!isForScripts(line) && !manualShows(t, newest().Commit, name))
	})
}

func TestABreakForScriptsAlwaysNeedsItsStep(t *testing.T) {
	needed := []string{"flag start --data-dir", "json ls: .unshown_field string",
		"env the key a gives UNSHOWN_NAME", "exit unshown --flag: a case: 3", "key a: unshown/ID"}
	all := append([]string{"flag start --unshown-flag", "json ls: .named string"}, needed...)
	require.Equal(t, needed, withoutStep(t, all, "`named` is gone"))
}

func TestTheProgramKnowsThePreviousRelease(t *testing.T) {
	require.Equal(t, newest().Version, Previous)
}

func TestTheNameOfEachKindOfBreak(t *testing.T) {
	for line, name := range map[string]string{
		goBreak + "Config.KeepEntries: removed":                     "KeepEntries",
		goBreak + "./client.(*Client).Get: changed from a.B to a.C": "Get",
		goBreak + "package example.com/cairn/client/queue: removed": "queue",
		"command member status":                                     "member status",
		"flag undo --cascade":                                       "--cascade",
		"default check datascale --prefix /a":                       "--prefix",
		"type alarm --cert string":                                  "--cert",
		"metric member etcd_server_has_leader gauge":                "etcd_server_has_leader",
		"grpc /cairn.Limits/List":                                   "List",
		"route member POST /v3/kv/range":                            "/v3/kv/range",
		"exit lock --no-wait: taken: 75":                            "lock --no-wait",
		"json services: .services[].halt.held number":               "held",
		"json doctor: .findings[].commands[] string":                "commands",
		"json queue list: .state = failed":                          "failed",
		"env the key db/host gives DB_HOST":                         "DB_HOST",
		"key a job: cron/report.last-run":                           "last-run",
		"variable ETCDCTL_CACERT":                                   "ETCDCTL_CACERT",
	} {
		assert.Equal(t, name, brokenName(line))
	}
}

func TestOnlyNewUpgradeStepsCount(t *testing.T) {
	steps := upgradeSteps("## Unreleased\n### Before you upgrade\n`--new-flag`\n### Fixed\n--fix\n"+
		"## 1.0.0\n### Before you upgrade\n--old\n", "1.0.0")
	assert.True(t, namesWord(steps, "--new-flag"))
	for _, name := range []string{"--new", "--fix", "--old"} {
		assert.False(t, namesWord(steps, name), name)
	}
}

func TestTheManualShowsFlagsAndNoInternals(t *testing.T) {
	assert.True(t, manualShows(t, newest().Commit, "--data-dir"))
	assert.False(t, manualShows(t, newest().Commit, "X-Raft-To"))
}
