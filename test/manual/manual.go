// Package manual reads the commands of a page of the manual, and compares their output with the
// output that the page shows.
package manual

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Block is a fenced block of commands ("sh") or of output ("text"). It may stand in a list.
type Block struct {
	Comment  string // the HTML comment in the line above, which readers do not see
	Language string
	Text     string // without the indentation of the list
}

var fenced = regexp.MustCompile(
	"(?m)(?:^ *<!-- (.*) -->\n)?^( *)```(sh|text)\n((?s).*?)^ *```$")

// Read returns the blocks of a page in their order.
func Read(page string) (blocks []Block, err error) {
	b, err := os.ReadFile(page)
	if err != nil {
		return nil, err
	}
	return parse(page, string(b))
}

// Split returns the blocks below some headings, such as "## Add a member", and all other blocks. A
// section includes its subsections. Two tests that take one part each leave no block out.
func Split(page string, headings ...string) (inside, outside []Block, err error) {
	b, err := os.ReadFile(page)
	if err != nil {
		return nil, nil, err
	}
	var in, out strings.Builder
	found, depth, code := 0, 0, false // depth is that of the open section, or 0
	for line := range strings.Lines(string(b)) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			code = !code
		}
		level := len(line) - len(strings.TrimLeft(line, "#"))
		if !code && level > 0 && level <= depth {
			depth = 0
		}
		if !code && depth == 0 && slices.Contains(headings, strings.TrimSpace(line)) {
			found, depth = found+1, level
		}
		if depth > 0 {
			in.WriteString(line)
		} else {
			out.WriteString(line)
		}
	}
	if found != len(headings) {
		return nil, nil, fmt.Errorf("%s has %d of the sections %q", page, found, headings)
	}
	inside, err = parse(page, in.String())
	if err != nil {
		return nil, nil, err
	}
	outside, err = parse(page, out.String())
	return inside, outside, err
}

func parse(page, text string) (blocks []Block, err error) {
	for _, m := range fenced.FindAllStringSubmatch(text, -1) {
		content := strings.ReplaceAll("\n"+m[4], "\n"+m[2], "\n")[1:]
		blocks = append(blocks, Block{Comment: m[1], Language: m[3], Text: content})
	}
	if n := strings.Count(text, "```sh") + strings.Count(text, "```text"); n != len(blocks) {
		return nil, fmt.Errorf("%s begins %d blocks, but %d are well-formed", page, n, len(blocks))
	}
	return blocks, nil
}

// Check compares the output of a command with the block that shows it. They must be equal, unless
// the comment of the block has one of these words:
//
//   - "background output": the command goes on, so the block is a part of its output.
//   - "varies": each line of the block is a line of the output, in any order. Numbers, times, IDs
//     and the role of a member may differ. "..." stands for the rest of a line, or for whole lines.
func (b Block) Check(output string) error {
	switch {
	case strings.HasSuffix(b.Comment, "varies"):
		var printed []string
		for line := range strings.Lines(output) {
			printed = append(printed, shape(line))
		}
		for line := range strings.Lines(b.Text) {
			want, cut := strings.CutSuffix(shape(line), "...")
			if want == "" {
				continue
			}
			i := slices.IndexFunc(printed, func(p string) bool {
				return p == want || cut && strings.HasPrefix(p, want)
			})
			if i < 0 {
				return fmt.Errorf("the page shows the line\n%sbut the output is\n%s", line, output)
			}
			printed = slices.Delete(printed, i, i+1)
		}
		return nil
	case b.Text == output, b.Comment == "background output" && strings.Contains(output, b.Text):
		return nil
	}
	return fmt.Errorf("the page shows\n%sbut the output is\n%s", b.Text, output)
}

var (
	// figure is a number with its unit, or an ID, a time, an address or a version.
	figure = regexp.MustCompile(`\b(\d|[0-9a-f]{8})([\w.,:+-]*\w)?( (ms|µs|s|B|kB|MB)\b)?`)
	role   = regexp.MustCompile(`\b(LEADER|leader|follower)\b`)
	// list is a list of members. Commands print it in the order of the IDs.
	list = regexp.MustCompile(`\w+=[^\s",]+(,\w+=[^\s",]+)+`)
)

// shape returns what is the same in each run of a line.
func shape(line string) string {
	line = list.ReplaceAllStringFunc(line, func(members string) string {
		return strings.Join(slices.Sorted(strings.SplitSeq(members, ",")), " ")
	})
	line = role.ReplaceAllString(figure.ReplaceAllString(line, "#"), "role")
	return strings.Join(strings.Fields(line), " ")
}
