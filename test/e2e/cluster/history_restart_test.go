//go:build e2e && unix

package cluster

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestHistoryAfterARestart(t *testing.T) {
	t.Parallel()
	audited := process.NewMember(t, "audited", "--audit-log", filepath.Join(t.TempDir(), "audit"))
	for m, want := range map[*process.Member]string{
		audited:                       `\n20[-0-9 :]+ 2  root +put k`,
		process.NewMember(t, "plain"): "--since cannot leave out revisions without a time",
	} {
		cairn := func(args ...string) string {
			return run(t, append(args, "--endpoints", m.URL(), "--command-timeout",
				testtime.Patience.String())...)
		}
		m.Start()
		cairn("ctl", "user", "add", "root:secret")
		cairn("ctl", "auth", "enable")
		cairn("put", "k", "v", "--user", "root:secret")
		m.Stop()
		m.Start()
		require.Regexp(t, want, cairn("history", "k", "--since", "1h", "--user", "root:secret"))
	}
}
