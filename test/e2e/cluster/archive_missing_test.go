//go:build e2e && unix

package cluster

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

func TestArchiveThatIsNotMountedFailsUntilItsAdviceIsRun(t *testing.T) {
	t.Parallel()
	a := newArchive(t, t.TempDir())
	m := process.StartSingle(t, a.memberFlags()...)
	a.await(mustPut(t, m.Connect(), "k", "v"), 1)
	m.Stop()
	require.NoError(t, os.Rename(a.URL, a.URL+".away"))
	require.NoError(t, os.Mkdir(a.URL, 0o700))

	m.Start()
	last := mustPut(t, m.Connect(), "k", "w")
	m.Out.Await(t, "failed to write the log to the archive")
	awaitFinding(t, m, `run "cairn archive base"`)
	require.Contains(t, refused(t, "status", "--endpoints", m.URL()), "the archive is missing")
	for _, command := range []string{"status", "verify"} {
		out, err := a.try("archive", command)
		require.Error(t, err)
		require.Contains(t, out, "mount the archive")
	}

	require.Contains(t, a.run("archive", "base"), "The new base has")
	require.Len(t, a.await(last, 1), 1)
	run(t, "status", "--endpoints", m.URL())
	a.run("archive", "verify")
}

func TestArchiveAsksAfterATestCopyOfABackupHasWrittenToIt(t *testing.T) {
	t.Parallel()
	a := newArchive(t, t.TempDir())
	production := process.StartSingle(t, a.memberFlags()...)
	a.await(mustPut(t, production.Connect(), "k", "real"), 1)
	backup := t.TempDir() + "/backup.db"
	run(t, "snapshot", "save", backup, "--endpoints", production.URL())
	production.Kill()

	practice := process.NewMember(t, "practice", a.memberFlags()...)
	run(t, append([]string{"restore", backup, "--initial-cluster-token", "practice"},
		identity(practice)...)...)
	practice.Start()
	a.await(mustPut(t, practice.Connect(), "k", "test"), 1)
	awaitFinding(t, practice, "a restore will ask for a timeline")
	out, err := a.try("restore", "--at", "latest", "--data-dir", t.TempDir()+"/data")
	require.Error(t, err)
	require.Contains(t, out, "several timelines")
}

// Production and its copy often have the same peer URL, because that is the default.
func TestArchiveKeepsOutATestCopyWithThePeerURLOfProduction(t *testing.T) {
	t.Parallel()
	a := newArchive(t, t.TempDir())
	m := process.StartSingle(t, a.memberFlags()...)
	saved := mustPut(t, m.Connect(), "k", "real")
	a.await(saved, 1)
	backup := t.TempDir() + "/backup.db"
	run(t, "snapshot", "save", backup, "--endpoints", m.URL())
	m.Stop()

	require.NoError(t, os.RemoveAll(m.Dir))
	run(t, append([]string{"restore", backup, "--bump-revision", "0",
		"--initial-cluster-token", "practice"}, identity(m)...)...)
	m.Start()
	last := mustPut(t, m.Connect(), "k", "test")
	awaitFinding(t, m, "this cluster is a copy of a backup")
	timelines := a.await(saved, 1)
	require.Len(t, timelines, 1)

	a.run("archive", "retire", a.URL+"/"+timelines[0].Name) // the copy replaces production
	a.await(last, 1)
	require.Contains(t, a.run("archive", "status"), "descends from "+timelines[0].Name)
}
