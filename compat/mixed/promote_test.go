package mixed

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var promoteCommand = regexp.MustCompile(`cairn (member promote [0-9a-f]+ --endpoints \S+)`)

func TestAutoPromoteUnderAnEtcdNamesTheCommand(t *testing.T) {
	members, err := process.NewCluster(etcdProgram, t.TempDir(), 3)
	check(t, err)
	members[2].Program = cairnProgram
	spawn := func(m *process.Server) {
		// The commands visit each member.
		m.Args = append(slices.Clone(m.Args), "--advertise-client-urls", "http://"+m.Addr)
		check(t, m.Spawn())
		t.Cleanup(func() { _ = m.Kill() })
	}
	x := &mix{t: t, members: members}
	for _, m := range members {
		spawn(m)
	}
	for _, m := range members {
		x.connect(m)
	}
	x.lead(0)
	x.settle()
	m, err := process.Joining(cairnProgram, filepath.Join(t.TempDir(), "new"), "new", x.members)
	check(t, err)
	run := func(args ...string) (string, error) {
		out, err := exec.CommandContext(x.ctx(), cairnProgram.Path, args...).CombinedOutput()
		return string(out), err
	}

	out, err := run("member", "add", "new", "--peer-urls", m.PeerURL(), "--auto-promote",
		"--endpoints", members[2].Addr)
	require.NoError(t, err, out)
	printed := promoteCommand.FindStringSubmatch(out)
	require.NotNil(t, printed, out)

	spawn(m)
	testtime.Until(t, "the advice of the doctor", func() bool {
		out, _ := run("doctor", "--endpoints", members[0].Addr)
		return strings.Contains(out, "is a learner: it has no vote") &&
			promoteCommand.MatchString(out)
	})
	testtime.UntilNoError(t, "the promotion", func() error {
		_, err := run(strings.Fields(printed[1])...)
		return err
	})
	x.connect(m)
}
