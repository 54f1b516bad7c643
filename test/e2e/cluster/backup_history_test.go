//go:build e2e && unix

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestBackupsOfAnEmptyClusterLeaveTheGoodOne(t *testing.T) {
	t.Parallel()
	shell, dir, m := newTerminal(t), t.TempDir(), process.StartSingle(t, "--log-level", "debug")
	// The names have only seconds, so each backup gets an earlier name before the next one.
	backUp := func(day string) (out, path string) {
		testtime.Until(t, "a history", func() bool {
			return strings.Contains(m.Out.String(), "the data have a history")
		})
		out = shell.run("cairn backup " + dir + " --keep 1 --command-timeout " +
			testtime.Patience.String() + " --endpoints " + m.URL())
		path = filepath.Join(dir, "backup-202001"+day+"T000000Z.db")
		saved := strings.TrimPrefix(printed(t, out, "Backup saved at "), "Backup saved at ")
		require.NoError(t, os.Rename(saved, path))
		return out, path
	}
	files := func() []string {
		all, err := filepath.Glob(dir + "/*")
		require.NoError(t, err)
		return all
	}
	backUp("01")
	mustPut(t, m.Connect(), "k", "v")
	out, good := backUp("02")
	require.NotContains(t, out, "Warning")
	require.Equal(t, []string{good}, files())

	m.Kill()
	require.NoError(t, os.RemoveAll(m.Dir))
	m = process.StartSingle(t, "--log-level", "debug")
	for range 10 { // its log gets longer than that of the good backup
		mustPut(t, m.Connect(), "other", "v")
	}
	backUp("03")
	out, empty := backUp("04")
	require.Contains(t, out, good+" stays, because no newer backup continues its data")
	require.Equal(t, []string{good, empty}, files())

	m = process.NewMember(t, "restored", "--log-level", "debug")
	shell.run("cairn restore " + good + " " + strings.Join(identity(m), " "))
	m.Start()
	require.Equal(t, "k\nv\n", shell.run("cairn get k --command-timeout "+
		testtime.Patience.String()+" --endpoints "+m.URL()))
	_, restored := backUp("05")
	require.Equal(t, []string{empty, restored}, files())
}
