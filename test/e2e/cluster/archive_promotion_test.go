//go:build e2e && unix

package cluster

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestArchivePromotionHoldsTheOldClusterUntilItsAdviceIsRun(t *testing.T) {
	t.Parallel()
	a := newArchive(t, t.TempDir())
	old := process.StartSingle(t, a.memberFlags()...)
	last := mustPut(t, old.Connect(), "k", "v")
	a.await(last, 1)
	old.Kill()
	a.run("archive", "promote", "--force")
	standby := process.NewMember(t, "standby", a.memberFlags()...)
	a.run(append([]string{"restore", "--follow"}, identity(standby)...)...)
	standby.Start()
	a.await(last+1e9, 1)

	old.Launch()
	awaitFinding(t, old, "a standby was promoted")
	require.Contains(t, refused(t, "status", "--endpoints", old.URL()), "a standby was promoted")
	refused(t, "doctor", "--endpoints", old.URL())
	run(t, "status", "--endpoints", standby.URL())

	standby.Stop()
	old.Out.Await(t, "cairn archive retire")
	_, reason, err := old.Page("/readyz", testtime.Patience)
	require.NoError(t, err)
	advice := regexp.MustCompile(`cairn (archive retire [^&\n]+)`).FindAllStringSubmatch(reason, -1)
	require.Len(t, advice, 2, reason)
	for _, command := range advice {
		run(t, strings.Fields(command[1])...)
	}
	old.Await()
	require.Equal(t, last+1, mustPut(t, old.Connect(), "k", "w"))
	run(t, "status", "--endpoints", old.URL())
}
