//go:build e2e && unix

package cluster

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

func TestArchiveMistakes(t *testing.T) {
	t.Parallel()
	a := newArchive(t, t.TempDir())
	m := process.StartSingle(t, a.memberFlags()...)
	timeline := a.URLOf(a.await(mustPut(t, m.Connect(), "k", "v"), 1)[0].Name)

	t.Run("the key in place of its file", func(t *testing.T) {
		key, err := os.ReadFile(a.key)
		require.NoError(t, err)
		flags := []string{"--archive", a.URL, "--archive-key-file", string(key)}
		for _, out := range []string{process.NewMember(t, "m").Refusal(flags...),
			refused(t, append([]string{"archive", "status"}, flags...)...)} {
			require.NotContains(t, out, "AGE-SECRET-KEY")
			require.Contains(t, out, "the name of a file")
		}
	})
	t.Run("the archive in the data directory", func(t *testing.T) {
		m := process.NewMember(t, "m")
		require.Contains(t, m.Refusal(a.memberFlags("--archive", m.Dir+"/archive")...),
			"inside --data-dir")
		require.NoDirExists(t, m.Dir)
	})
	t.Run("undo in another cluster", func(t *testing.T) {
		other := process.StartSingle(t)
		mustPut(t, other.Connect(), "own", "v")
		undo := slices.Concat([]string{"undo", "", "--at", "latest", "--created", "--yes",
			"--endpoints", other.URL()}, a.flags)
		require.Contains(t, refused(t, undo...), "--archive "+timeline)
		require.Contains(t, run(t, append(undo, "--archive", timeline)...), "Done: 2 keys")
	})
	t.Run("a closed pipe", func(t *testing.T) {
		in, out, err := os.Pipe()
		require.NoError(t, err)
		cmd := exec.Command(process.Binary, append([]string{"archive", "verify"}, a.flags...)...)
		temp := t.TempDir()
		cmd.Env, cmd.Stdout = append(os.Environ(), "TMPDIR="+temp), out
		require.NoError(t, in.Close())
		require.NoError(t, cmd.Run(), "SIGPIPE would leave the data on the disk")
		require.NoError(t, out.Close())
		require.NoError(t, os.Remove(temp))
	})
}
