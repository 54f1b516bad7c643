//go:build e2e

package release

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

var manuals = flag.Int("manuals", 1, "run the manuals of so many releases, from the newest on")

// manualSteps selects the tests of a manual that run the commands of its pages.
const manualSteps = "^TestCommands|AsPrinted$"

// manualAmendment changes what the tests of an old manual prepare or expect. It needs a reason
// that docs/stability.md or the changelog gives. It changes a command only as an upgrade step says.
type manualAmendment struct{ file, old, new string }

// manualAmendments are for the manual of the newest release, by its version.
var manualAmendments = map[string][]manualAmendment{}

// Each release has the tests that follow its manual. They run here with today's program.
func TestStepsOfEarlierManuals(t *testing.T) {
	process.NoteSources()
	for _, r := range All[len(All)-*manuals:] {
		t.Run(r.Version, func(t *testing.T) {
			source := t.TempDir()
			require.NoError(t, Extract(r.Commit, source))
			// Without this file, the old tests cannot fall back to the old program.
			require.NoError(t, os.RemoveAll(filepath.Join(source, "cmd", "cairn", "main.go")))
			for _, a := range manualAmendments[r.Version] {
				path := filepath.Join(source, "docs", a.file)
				text, err := os.ReadFile(path)
				require.NoError(t, err)
				require.Equal(t, 1, strings.Count(string(text), a.old), a)
				amended := strings.Replace(string(text), a.old, a.new, 1)
				require.NoError(t, os.WriteFile(path, []byte(amended), 0o600))
			}
			cmd := exec.Command("go", "test", "-tags", "e2e", "-count", "1", "-v", "-run",
				manualSteps, "./docs")
			cmd.Dir = source
			cmd.Env = append(cmd.Environ(), "CAIRN_BIN="+process.Binary)
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.Contains(t, string(out), "--- PASS: TestCommandsOfTheSecureGuide")
			t.Log(strings.Count(string(out), "--- PASS"), "tests have passed")
		})
	}
}
