//go:build e2e

package release

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// standbyLine returns the arguments of a standby for the archive in dir. Its member keeps the
// revisions, so that it gives the answers of the archived cluster.
func standbyLine(dir string, more ...string) []string {
	archive := filepath.Join(dir, "archive")
	return append([]string{"restore", archive, "--archive-key-file", archive + ".key", "--follow",
		"--if-empty", "--bump-revision", "0", "--data-dir", filepath.Join(dir, "data")}, more...)
}

// follow lets a standby read the whole archive, and stops it.
func follow(t *testing.T, program, dir string) {
	m := process.NewMember(t, "standby")
	require.NoError(t, m.Exec(append([]string{program}, standbyLine(dir)...)...))
	testtime.Until(t, "the standby to follow", func() bool {
		m.Alive()
		// A fixture gets no new objects, so a standby that has read it before says that it waits.
		out := m.Out.String()
		return strings.Contains(out, "following") || strings.Contains(out, "keeps its data from")
	})
	m.Signal(syscall.SIGTERM)
	m.AwaitEnd()
	require.Contains(t, m.Out.String(), "keeps its copy")
}

// followLate begins a copy after the promotion. The copy stays, because its log cannot be made.
func followLate(t *testing.T, program, dir string) {
	archive := filepath.Join(dir, "archive")
	must(output(dir, program, "archive", "promote", "--force", "--archive", archive,
		"--archive-key-file", archive+".key"))(t)
	_, err := output(dir, program, standbyLine(dir, "--wal-dir", archive+".key/wal")...)
	require.Error(t, err)
	require.True(t, must(datadir.Dir{Path: filepath.Join(dir, "data")}.Scan())(t).HasStandby, err)
}

// writeStandby replaces the archive in dir by the copy of a standby.
func writeStandby(t *testing.T, dir string, late bool) {
	if late {
		followLate(t, process.Binary, dir)
		// This file only names the log that has failed, with a path of this machine.
		require.NoError(t, os.Remove(filepath.Join(dir, "data/member.tmp/log.place")))
	} else {
		follow(t, process.Binary, dir)
	}
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "archive")))
}

// finishStandby makes a member of the copy in dir. Only a late copy becomes an offer.
func finishStandby(t *testing.T, dir string, late bool) {
	line := standbyLine(dir)
	if !late {
		line = append(line, "--finish")
	}
	must(output(dir, process.Binary, line...))(t)
	require.Equal(t, late, must(datadir.Dir{Path: filepath.Join(dir, "data")}.Scan())(t).HasOffer)
}

// The archive is that of a cluster before "upgrade finish".
func TestAStandbyRollsBack(t *testing.T) {
	t.Parallel()
	old, dir := must(Build(Previous))(t), t.TempDir()
	require.NoError(t, Unpack(Commits[3]+"/archive", dir))
	for _, program := range []string{process.Binary, old, process.Binary} {
		follow(t, program, dir)
	}
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "archive")))
	must(output(dir, old, standbyLine(dir, "--finish")...))(t)
	serve(t, memberConfig(t, filepath.Join(dir, "data")), func(c *caller) {
		compare(t, "", readAnswers(t, dir), c.askWithLogins())
	})
}
