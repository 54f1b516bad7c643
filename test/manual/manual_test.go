package manual

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBlocksInAListLoseTheirIndentation(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	require.NoError(t, os.WriteFile(page, []byte("1. Run\n\n   ```sh\n   a \\\n     b\n   ```\n\n"+
		"   <!-- varies -->\n   ```text\n   c\n\n   d\n   ```\n"), 0o600))
	blocks, err := Read(page)
	require.NoError(t, err)
	require.Equal(t, []Block{{"", "sh", "a \\\n  b\n"}, {"varies", "text", "c\n\nd\n"}}, blocks)
}

func TestASectionEndsAtTheNextHeadingOfItsLevel(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	block := func(text string) string { return "```sh\n" + text + "```\n" }
	require.NoError(t, os.WriteFile(page, []byte(block("a\n")+"## B\n"+block("# b\n")+"### C\n"+
		block("c\n")+"## D\n"+block("d\n")), 0o600))
	inside, outside, err := Split(page, "## B")
	require.NoError(t, err)
	require.Equal(t, []Block{{"", "sh", "# b\n"}, {"", "sh", "c\n"}}, inside)
	require.Equal(t, []Block{{"", "sh", "a\n"}, {"", "sh", "d\n"}}, outside)
	_, _, err = Split(page, "## E")
	require.ErrorContains(t, err, "## E")
}

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		comment, shown, output string
		agree                  bool
	}{
		{"", "OK\n", "OK\n", true},
		{"", "OK\n", "OK\nOK\n", false},
		{"", "2 keys\n", "3 keys\n", false},
		{"background output", "b\n", "a\nb\n", true},
		{"background output", "c\n", "a\nb\n", false},
		{"varies", "a LEADER 1.6 kB\nb follower 0 B\n", "b  LEADER 5 B\na follower 2 kB\n", true},
		{"varies", "a (69b4256120b660d), ok\n...\n", "x\na (a95f55332dc2fccd), ok\n", true},
		{"varies", `L="a=http://1,b=http://2"` + "\n", `L="b=http://3,a=http://4"` + "\n", true},
		{"varies", `L="a=http://1,b=http://2"` + "\n", `L="c=http://3,a=http://4"` + "\n", false},
		{"varies", "m1 follower ok\n", "m1 learner ok\n", false},
		{"varies", "written ...\n", "written now\n", true},
		{"varies", "written ...\n", "lost now\n", false},
		{"varies", "m1 ok\n", "m2 ok\n", false},
		{"varies", "done\ndone\n", "done\n", false},
	} {
		err := Block{Comment: c.comment, Text: c.shown}.Check(c.output)
		require.Equal(t, c.agree, err == nil, "%+v: %v", c, err)
	}
}
