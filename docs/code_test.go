package docs

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/manual"
)

var rewrite = flag.Bool("rewrite", false, "copy the Go code of the examples into the pages")

var (
	// goBlock is a block of Go code with the comment that says where it comes from: the folder in
	// examples, or a file there, and the name of a part. Without a file it is main.go.
	goBlock = regexp.MustCompile("(?m)^<!-- go: (\\S+) (\\S+) -->\n```go\n((?s).*?)^```$")
	// program is a whole file of the repository.
	program = regexp.MustCompile("(?m)^<!-- file: (\\S+) -->\n```\\w+\n((?s).*?)^```$")
	part    = regexp.MustCompile(`(?ms)^// docs:begin (\S+)\n+(.*?)\n*^// docs:end$`)
)

// TestCodeIsThatOfTheExamples: programs on the pages are those that tests run. Copy them into the
// pages with -rewrite.
func TestCodeIsThatOfTheExamples(t *testing.T) {
	found := 0
	for _, page := range pages(t) {
		b, err := os.ReadFile(page)
		require.NoError(t, err)
		text := goBlock.ReplaceAllStringFunc(string(b), func(block string) string {
			found++
			m := goBlock.FindStringSubmatch(block)
			return strings.TrimSuffix(block, m[3]+"```") + exampleCode(t, m[1], m[2]) + "```"
		})
		text = program.ReplaceAllStringFunc(text, func(block string) string {
			m := program.FindStringSubmatch(block)
			code, err := os.ReadFile(filepath.Join("..", m[1]))
			require.NoError(t, err)
			return strings.TrimSuffix(block, m[2]+"```") + string(code) + "```"
		})
		switch {
		case text == string(b):
		case *rewrite:
			require.NoError(t, os.WriteFile(page, []byte(text), 0o644))
		default:
			t.Errorf("the code on %s is out of date: go test ./docs -run CodeIs -rewrite", page)
		}
	}
	require.NotZero(t, found)
}

func exampleCode(t *testing.T, file, name string) string {
	if filepath.Ext(file) == "" {
		file = filepath.Join(file, "main.go")
	}
	b, err := os.ReadFile(filepath.Join("..", "examples", file))
	require.NoError(t, err)
	for _, m := range part.FindAllStringSubmatch(string(b), -1) {
		if m[1] == name {
			return m[2] + "\n"
		}
	}
	t.Fatalf("examples/%s has no part %q", file, name)
	return ""
}

// The command of the README installs only cairn.
func TestPagesRunNoToolsOfEtcd(t *testing.T) {
	tool := regexp.MustCompile(`\b(etcdctl|etcdutl) `)
	for _, page := range pages(t) {
		if slices.Contains([]string{"ctl2.md", "etcdctl.md"}, filepath.Base(page)) {
			continue // the tool is their subject
		}
		blocks, err := manual.Read(page)
		require.NoError(t, err)
		for _, b := range blocks {
			if b.Language == "sh" && tool.MatchString(b.Text) {
				t.Errorf("%s: write cairn in\n%s", page, b.Text)
			}
		}
	}
}
