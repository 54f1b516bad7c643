package etcdctl

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// row is a line of script.txt, which explains the parts.
type row struct {
	text    string
	marks   []string
	tool    string
	args    []string
	stdin   string
	differs []string
	reason  string
}

func (r row) is(mark string) bool { return slices.Contains(r.marks, mark) }

func readScript(t *testing.T) (rows []row) {
	text, err := os.ReadFile("script.txt")
	require.NoError(t, err)
	word := regexp.MustCompile(`'[^']*'|\S+`)
	for line := range strings.SplitSeq(string(text), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		line, known, _ := strings.Cut(line, " # ")
		parts, reason, _ := strings.Cut(known, ": ")
		command, stdin, _ := strings.Cut(line, " < ")
		r := row{text: line, stdin: strings.ReplaceAll(stdin, `\n`, "\n"),
			differs: strings.Fields(parts), reason: reason}
		for _, w := range word.FindAllString(command, -1) {
			switch {
			case r.tool != "":
				r.args = append(r.args, strings.Trim(w, "'"))
			case w == "ctl" || w == "utl" || w == "do":
				r.tool = w
			default:
				require.Contains(t, strings.Fields("all fails interrupt long measured"), w, line)
				r.marks = append(r.marks, w)
			}
		}
		rows = append(rows, r)
	}
	return rows
}

func TestEachDifferenceIsInTheManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/spec/differences.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "\n## The command line\n")
	section, _, _ = strings.Cut(section, "\n### ")
	for _, r := range readScript(t) {
		if len(r.differs) > 0 && !strings.Contains(section, "\n| "+r.reason) {
			t.Errorf("%s: no row of docs/spec/differences.md begins with %q", r.text, r.reason)
		}
	}
}
