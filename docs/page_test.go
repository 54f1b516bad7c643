//go:build e2e && unix

package docs

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/manual"
	"github.com/cairn-kv/cairn/test/testtime"
)

// reader follows a page whose steps happen on several machines, so that one script cannot run it.
// A test names each block by a part of its text. It fails if it leaves out a block.
type reader struct {
	t      *testing.T
	sh     func(script string) string
	blocks []manual.Block // those that the test has not used yet
}

func follow(t *testing.T, sh func(string) string, blocks []manual.Block) *reader {
	r := &reader{t, sh, blocks}
	t.Cleanup(func() {
		if !t.Failed() {
			require.Empty(t, r.blocks, "the test leaves out blocks of the page")
		}
	})
	return r
}

// take returns the first block with a text, and the output that the page shows right after it.
func (r *reader) take(language, text string, withOutput bool) []manual.Block {
	r.t.Helper()
	i := slices.IndexFunc(r.blocks, func(b manual.Block) bool {
		return b.Language == language && strings.Contains(b.Text, text)
	})
	require.GreaterOrEqual(r.t, i, 0, "the page has no further %s block with %q", language, text)
	end := i + 1
	if withOutput && end < len(r.blocks) && r.blocks[end].Language == "text" {
		end++
	}
	taken := slices.Clone(r.blocks[i:end])
	r.blocks = slices.Delete(r.blocks, i, end)
	return taken
}

// commands returns a block for a test that runs it in its own way.
func (r *reader) commands(text string) string {
	r.t.Helper()
	return r.take("sh", text, false)[0].Text
}

// shows compares a block of output with that of a command which the test has run.
func (r *reader) shows(text, output string) {
	r.t.Helper()
	require.NoError(r.t, r.take("text", text, false)[0].Check(output))
}

// run runs a block, and checks its output if the page shows it.
func (r *reader) run(text string) string {
	r.t.Helper()
	step := r.take("sh", text, true)
	out := r.sh(step[0].Text)
	for _, shown := range step[1:] {
		require.NoError(r.t, shown.Check(out))
	}
	return out
}

// await repeats commands that change nothing, until they print what the page shows.
func (r *reader) await(text string) {
	r.t.Helper()
	step := r.take("sh", text, true)
	require.Len(r.t, step, 2, "the page shows no output")
	testtime.UntilNoError(r.t, "the output of the page", func() error {
		return step[1].Check(r.sh("{\n" + step[0].Text + "} || true"))
	})
}
