//go:build e2e && unix

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestCommandsNameALostQuorum(t *testing.T) {
	for user, want := range map[string]string{
		"":        "the member has no leader and no quorum: it cannot reach 2 of 3 voting members",
		"root:pw": "the member has no leader: it cannot reach a quorum",
	} {
		t.Run(fmt.Sprint("user ", user != ""), func(t *testing.T) {
			t.Parallel()
			g := process.NewGroup(t, 3, "--bcrypt-cost=4")
			left, gone := g.Members[0], g.Members[1:]
			run := func(program, line string) (string, error) {
				args := append(strings.Fields(line), "--endpoints", left.URL(), "--user="+user)
				out, err := exec.CommandContext(testtime.Context(t), program, args...).
					CombinedOutput()
				return string(out), err
			}
			if user != "" {
				for _, line := range []string{"user add " + user, "auth enable"} {
					out, err := run(process.Binary, line)
					require.NoError(t, err, out)
				}
			}
			for _, m := range gone {
				m.End()
			}
			// The diagnosis is left out if it takes long, as it may on a busy machine.
			says := func(line, want string) {
				testtime.UntilNoError(t, line, testtime.Assertions(func(c require.TestingT) {
					out, err := run(process.Binary, line)
					assert.Error(c, err)
					assert.Contains(c, out, want)
					assert.Contains(c, out, "cairn doctor")
				}))
			}
			const soon = " --command-timeout=300ms --dial-timeout=300ms"
			for _, line := range []string{"put k v", "get k", "history k", "lease grant 5"} {
				says(line+soon, want)
			}

			etcdctl := filepath.Join(t.TempDir(), "etcdctl")
			require.NoError(t, os.Symlink(process.Binary, etcdctl))
			out, err := run(etcdctl, "put k v"+soon)
			require.Error(t, err)
			require.Regexp(t, "(^|\n)Error: .*\n$", out, "scripts read the last line")
			require.NotContains(t, out, "doctor")
		})
	}
}
