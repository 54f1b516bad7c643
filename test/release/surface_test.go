//go:build e2e

package release

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }

// The records of the newest release.
const (
	commitRecord  = "testdata/newest/commit.txt"
	apiRecord     = "testdata/newest/api.zip"
	surfaceRecord = "testdata/newest/surface.txt"
)

// facts are what a program offers, such as "flag ctl get --limit" or "route GET /health". The first
// word is the kind of the fact.
type facts map[string]bool

func (f facts) add(words ...string) {
	f[strings.Join(strings.Fields(strings.Join(words, " ")), " ")] = true
}

// offer reports whether a program that relies on a fact keeps working. A flag for a size takes each
// value of an int flag: see bytesize.Flag.
func (f facts) offer(fact string) bool {
	flag, wasInt := strings.CutSuffix(fact, " int")
	return f[fact] || (wasInt && strings.HasPrefix(fact, "type ") && f[flag+" size"])
}

// of returns the rest of the facts that begin with a word.
func (f facts) of(kind string) (all []string) {
	for _, fact := range slices.Sorted(maps.Keys(f)) {
		if rest, ok := strings.CutPrefix(fact, kind+" "); ok {
			all = append(all, rest)
		}
	}
	return all
}

// survey asks process.Binary what it offers.
type survey struct {
	t *testing.T
	// want has the facts to ask for, besides those that the program lists by itself.
	want  facts
	found facts
	group *process.Group
}

func takeSurvey(t *testing.T, want facts) facts {
	s := &survey{t, want, facts{}, process.NewGroup(t, 2, "--log-level", "debug",
		"--metrics", "extensive", "--metrics-prefixes", "1")}
	s.load()
	s.commands()
	s.variables()
	s.methods()
	s.pages()
	s.scripts()
	program := must(os.ReadFile(process.Binary))(t)
	for _, name := range want.of("text") {
		if bytes.Contains(program, []byte(name)) {
			s.found.add("text", name)
		}
	}
	return s.found
}

// recorded returns what the newest release offers.
func recorded(t *testing.T) facts {
	want := facts{}
	for line := range strings.Lines(string(must(os.ReadFile(surfaceRecord))(t))) {
		want.add(line)
	}
	return want
}

// isAccepted reports whether the breaks have a fact, or the command whose flag it is about.
func isAccepted(breaks []string, fact string) bool {
	kind, rest, _ := strings.Cut(fact, " ")
	command, _, _ := strings.Cut(rest, " -")
	ofFlag := kind == "flag" || kind == "type" || kind == "default"
	return slices.Contains(breaks, fact) || (ofFlag && slices.Contains(breaks, "command "+command))
}

func TestProgramsKeepWorking(t *testing.T) {
	require.Equal(t, newest().Commit+"\n", string(must(os.ReadFile(commitRecord))(t)),
		"run: make records COMMIT=%s", newest().Commit)
	want, accepted := recorded(t), acceptedBreaks(t)
	found := takeSurvey(t, want)
	for _, fact := range slices.Sorted(maps.Keys(want)) {
		if !found.offer(fact) && !isAccepted(accepted, fact) {
			t.Errorf("removed or changed, and not in test/release/breaks.txt: %s", fact)
		}
	}
	for _, line := range accepted {
		if !strings.HasPrefix(line, goBreak) && (found.offer(line) || !want[line]) {
			t.Errorf("this is no break, so delete it from test/release/breaks.txt: %s", line)
		}
	}
}

func TestASizeMayReplaceAnIntButNotTheReverse(t *testing.T) {
	found := facts{"type ctl --a size": true, "type ctl --b int": true}
	require.True(t, found.offer("type ctl --a int"))
	require.False(t, found.offer("type ctl --a string"))
	require.False(t, found.offer("type ctl --b size"))
	require.False(t, found.offer("type ctl --c int"))
}

// TestAddRecords is "make records". It replaces the records, and empties the list of breaks.
func TestAddRecords(t *testing.T) {
	commit := useCommit(t)
	source := t.TempDir()
	require.NoError(t, Extract(commit, source))
	t.Run("api", func(t *testing.T) {
		must(output(filepath.Join(must(Root())(t), "tools"), "go", "run", "./apicheck",
			"-dir", source, "-write", must(filepath.Abs(apiRecord))(t)))(t)
	})
	t.Run("surface", func(t *testing.T) {
		want := recorded(t)
		addTexts(t, want, os.DirFS(source))
		addFindings(t, want, os.DirFS(source))
		lines := strings.Join(slices.Sorted(maps.Keys(takeSurvey(t, want))), "\n") + "\n"
		require.NoError(t, os.WriteFile(surfaceRecord, []byte(lines), 0o644))
	})
	require.NoError(t, os.WriteFile(commitRecord, []byte(commit+"\n"), 0o644))
	list := string(must(os.ReadFile("breaks.txt"))(t))
	comments := regexp.MustCompile(`(?m)^[^#\n].*\n`).ReplaceAllString(list, "")
	require.NoError(t, os.WriteFile("breaks.txt", []byte(comments), 0o644))
}

var variableOrMetric = regexp.MustCompile(
	`"((?:CAIRN|ETCD|ETCDCTL)_[A-Z0-9_]+|NO_COLOR|CLICOLOR_FORCE|` +
		`(?:cairn|etcd)_\w+_\w+|\w+_(?:total|seconds|failures|success))["=]`)

// addTexts adds the names of variables and metrics in the source. A program shows some of them only
// in rare cases, such as a failure. For those, the survey only sees that it contains the name.
func addTexts(t *testing.T, want facts, source fs.FS) {
	require.NoError(t, fs.WalkDir(source, ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			text := string(must(fs.ReadFile(source, path))(t))
			for _, m := range variableOrMetric.FindAllStringSubmatch(text, -1) {
				want.add("text", m[1])
			}
		}
		return err
	}))
}

// addFindings adds the codes of the doctor that the manual lists for scripts.
func addFindings(t *testing.T, want facts, source fs.FS) {
	page := string(must(fs.ReadFile(source, "docs/guide/doctor.md"))(t))
	_, table, found := strings.Cut(page, "| subject | codes |\n")
	require.True(t, found, "the manual has lost its table of codes")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, m := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(table, -1) {
		want.add("text", m[1])
	}
}
