//go:build e2e && linux

package single

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestAnswersAboutRestrictedUsers(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t, "--bcrypt-cost", "4")
	cairn := func(line string) (string, error) {
		out, err := exec.Command(process.Binary, append(strings.Fields(line), "--endpoints",
			m.URL(), "--command-timeout", testtime.Patience.String(),
			"--dial-timeout", testtime.Patience.String())...).CombinedOutput()
		return string(out), err
	}
	for _, line := range []string{"put other/1 v", "limit set --prefix= --max-keys 1",
		"user add root:r", "user add ann:a", "user add shop --no-password", "role add app",
		"role grant-permission app readwrite app/ --prefix", "user grant-role ann app",
		"auth enable"} {
		out, err := cairn(line)
		require.NoError(t, err, out)
	}
	for line, want := range map[string]string{
		"put app/1 v --user ann:a":                           "is 1 keys, and would be exceeded\n",
		"put app/1 v --user root:r":                          "is 1 keys, and there would be 2\n",
		"user passwd shop --interactive=false --user root:r": "cannot get one",
	} {
		out, err := cairn(line)
		require.Error(t, err, line)
		require.Contains(t, out, want)
	}
}
