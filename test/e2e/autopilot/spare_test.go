//go:build e2e && unix

package autopilot

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

func TestCommandsUnderstandASpare(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	archive := func(dir string) []string {
		return []string{"--archive", dir, "--archive-key-file", "none"}
	}
	f := plan(t, 3)
	for _, m := range f.Members {
		m.Flags = append(m.Flags, archive(store)...)
	}
	launch(f.Members...)
	f.begin()
	spare := f.spare("s", archive(store)...)
	endpoints := spare.URL()
	for _, m := range f.Members {
		endpoints += "," + m.URL()
	}
	run := func(line string) (string, error) {
		out, err := exec.Command(process.Binary, append(strings.Fields(line+patient), "--endpoints",
			endpoints, "--cacert", f.ca.File, "--cert", f.root.Cert, "--key", f.root.Key)...).
			CombinedOutput()
		return string(out), err
	}
	f.logs(spare, "it is a spare")
	f.shows(f.Members[0], "s waits: it is a spare")
	for _, c := range [][2]string{
		{"status", "s waits: it is a spare"},
		{"ctl endpoint health", spare.URL() + " is a spare"},
		{"ctl endpoint status", spare.URL() + " is a spare"},
		{"upgrade finish", "already, and protocol level"},
		{"backup " + t.TempDir(), spare.URL() + " is a spare"},
	} {
		out, err := run(c[0])
		require.NoError(t, err, out)
		require.Contains(t, out, c[1])
	}
	_, err := f.run(spare, "ctl endpoint health --command-timeout=100ms")
	require.Error(t, err, "a spare alone shows no healthy cluster")

	// The doctor may have findings about this machine, such as a slow disk.
	doctor := func() string {
		out, _ := run("doctor")
		return out
	}
	require.NotRegexp(t, "no report|spare s: .*archive|could be examined", doctor())
	f.await("spare s: its certificate ends", doctor) // those of tests last for hours
	restart := func(flags ...string) {
		spare.Kill()
		spare.Launch(flags...)
	}
	missing := filepath.Join(t.TempDir(), "not-mounted")
	restart(archive(missing)...)
	f.await("SEVERE  spare s: cannot read the archive", doctor)
	_, err = os.Stat(missing)
	require.ErrorIs(t, err, os.ErrNotExist)
	restart("--archive=", "--archive-key-file=")
	f.await("SEVERE  spare s: the archive ends when it leads", doctor)

	out, err := run("ctl move-leader m2")
	require.NoError(t, err, out)

	replaced := f.Members[2]
	replaced.Signal(syscall.SIGSTOP)
	f.awaitVoters(f.Members[0], f.Members[1], spare)
	replaced.Signal(syscall.SIGCONT)
	replaced.AwaitEnd()
	require.Contains(t, replaced.Out.String(), "a spare may have taken its place")
	require.Contains(t, replaced.Refusal(), "a spare may have taken its place")
	f.await("SEVERE  member s (", doctor)
	require.NoError(t, os.Rename(replaced.Dir, replaced.Dir+".safe"))
	replaced.Launch()
	f.logs(replaced, "it is a spare")
}
