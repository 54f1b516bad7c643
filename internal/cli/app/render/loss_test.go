//go:build unix

package render

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdutl"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/clitest"
)

// confirm runs the last command that an error has printed.
func confirm(m *clitest.Member, stderr string) {
	_, line, found := strings.CutLast(stderr, "right as they are: cairn ")
	require.True(m.T, found, stderr)
	line, _, _ = strings.Cut(line, "\n")
	m.OK(line)
}

func backUp(m *clitest.Member) string {
	file := filepath.Join(m.T.TempDir(), "backup.db")
	m.OK("snapshot save " + file)
	return file
}

// restore returns a new cluster with the data of a backup.
func restore(m *clitest.Member, backup string, flags ...string) *clitest.Member {
	var out strings.Builder
	dir := filepath.Join(m.T.TempDir(), "data")
	args := slices.Concat([]string{"snapshot", "restore", backup, "--data-dir", dir}, flags)
	require.Zero(m.T, etcdutl.Program{Args: args, Stdout: &out, Stderr: &out}.Run(), &out)
	return m.StartAnother(func(cfg *cairn.Config) { cfg.DataDir = dir })
}

var bump = []string{"--bump-revision", "1000", "--mark-compacted"}

// bothTargets runs a test for a folder and for a template. Both show the keys below /app.
func bothTargets(t *testing.T, test func(t *testing.T, args string, shown func() string)) {
	t.Run("folder", func(t *testing.T) {
		dir := t.TempDir()
		test(t, "/app "+dir, func() string {
			all := filesIn(t, dir)
			return all["a"] + all["b"] + all["c"]
		})
	})
	t.Run("template", func(t *testing.T) {
		dir := confdir(t, resource("a", "keys = ['/app']",
			`{{range gets "/app/*"}}{{.Value}}{{end}} allow all;`))
		test(t, "--confdir "+dir, func() string {
			return strings.TrimSuffix(textOf(t, dir, "out/a"), " allow all;")
		})
	})
}

func TestARunAtAnEmptiedClusterChangesNoFile(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		good := clitest.Start(t, commands)
		emptied := good.StartAnother()
		good.Put(0, "/app/a", "a", "/app/b", "b")
		good.OK("render " + args)
		_, stderr := emptied.Run(1, "", "render "+args)
		require.Contains(t, stderr, `the cluster lacks "/app/a", "/app/b", and shows no deletion`)
		emptied.Put(0, "/app/a", "A", "/app/c", "C")
		_, stderr = emptied.Run(1, "", "render "+args)
		require.Contains(t, stderr, `the cluster lacks "/app/b", and`)
		require.Equal(t, "ab", shown())

		good.OK("render " + args)
		confirm(emptied, stderr)
		emptied.OK("render " + args)
		require.Equal(t, "AC", shown())
		good.Run(1, "", "render "+args)
		good.Put(0, "/app/c", "c")
		good.OK("render " + args)
		require.Equal(t, "abc", shown())
	})
}

func TestADeletionBetweenTwoRunsNeedsNoConfirmation(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		m := clitest.Start(t, commands)
		for _, name := range []string{"a", "b", "c"} {
			m.Put(0, "/app/"+name, name)
		}
		m.OK("render " + args)
		m.OK("del /app/a")
		m.OK("compact 5")
		m.OK("render " + args)
		require.Equal(t, "bc", shown())

		m.OK("del /app/c")
		m.OK("compact 6")
		m.OK("render " + args)
		require.Equal(t, "b", shown())

		m.OK("del /app/b")
		m.OK("render " + args)
		m.OK("render " + args)
		require.Empty(t, shown())
	})
}

func TestARestoreChangesNoFileUntilSomebodyActs(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		m := clitest.Start(t, commands)
		m.Put(0, "/app/a", "old", "/app/c", "revoked")
		backup := backUp(m)
		m.Put(0, "/app/a", "a")
		m.OK("put --ttl 24h /app/b b")
		m.OK("del /app/c")
		m.OK("render " + args)

		for _, flags := range [][]string{nil, bump} {
			m = restore(m, backup, flags...)
			m.OK("put --ttl 24h /app/other ''")
			m.CompactAll()
			_, stderr := m.Run(1, "", "render "+args)
			require.Contains(t, stderr, `the cluster lacks "/app/b", and shows no deletion. `+
				`It has an older value of "/app/a". It has the deleted "/app/c" again.`)
			require.Equal(t, "ab", shown())
		}
		m.Put(0, "/app/a", "A", "/app/b", "B")
		m.Run(1, "", "render "+args)
		m.OK("del /app/c")
		m.OK("render " + args)
		require.Equal(t, "AB", shown())

		m = restore(m, backup)
		_, stderr := m.Run(1, "", "render "+args)
		confirm(m, stderr)
		m.OK("render " + args)
		require.Equal(t, "oldrevoked", shown())

		// A confirmation in a backup does not count.
		backup = backUp(m)
		m.Put(0, "/app/b", "b")
		m.OK("render " + args)
		restore(m, backup, bump...).Run(1, "", "render "+args)
	})
}

func TestATemplateDoesNotSeeAConfirmation(t *testing.T) {
	dir := confdir(t, resource("a", "keys = ['/app']", `{{ls "/app"}}{{len (gets "/app/*")}}`))
	m := clitest.Start(t, commands)
	m.Put(0, "/app/a", "a")
	m.Put(m.NewLease(), "/app/", "")
	m.OK("render --confdir " + dir)
	require.Equal(t, "[a]1", textOf(t, dir, "out/a"))
}

func TestTheDeletionOfAnotherKeyOfThatNameProvesNothing(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		good := clitest.Start(t, commands)
		other := good.StartAnother()
		good.Put(0, "/app/a", "a")
		good.Put(0, "/app/b", "b")
		good.OK("render " + args)
		other.Put(0, "/app/b", "B")
		other.Put(0, "/app/a", "A")
		other.OK("del /app/b")
		other.Run(1, "", "render "+args)
		require.Equal(t, "ab", shown())
	})
}

func TestANewerKeyOfAnotherClusterProvesNoDeletion(t *testing.T) {
	m, dir := clitest.Start(t, commands), t.TempDir()
	m.Put(0, "x", "")
	m.Put(0, "app/b", "B")
	m.Put(0, "x", "")
	m.CompactAll()
	save(t, dir, files{"a": "a", ".cairn-render-keys-b18da5d8d86f5f97": originHeader1 +
		"cluster 1 revision 3\n2 false \"app/a\"\n3 false \"app/b\"\n"})
	_, stderr := m.Run(1, "", "render app "+dir)
	require.Contains(t, stderr, `the cluster lacks "app/a"`)
}

func TestAWatchWaitsForAllKeysOfAnEmptiedCluster(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		play(t, []string{"/app/a=a", "/app/b=b"}, args, func(s *scene) {
			empty := func() {
				s.Stop()
				s.Empty(false)
				s.Restart(s.t)
				s.wait(slowestRetry)
			}
			empty()
			s.Set("/app/c=C", "/app/a=A")
			s.wait(slowestRetry)
			require.Equal(t, "ab", shown())
			s.Set("/app/b=B")
			s.wait(roundAtLatest)
			require.Equal(t, "ABC", shown())

			empty()
			require.Equal(t, "ABC", shown())
			require.Contains(t, s.stderr.String(), "cairn put --ttl 10m /app/ ''")
			lease, err := s.LeaseGrant(s.t.Context(), &pb.LeaseGrantRequest{TTL: 600})
			require.NoError(t, err)
			_, err = s.Put(s.t.Context(), &pb.PutRequest{Key: []byte("/app/"), Lease: lease.ID})
			require.NoError(t, err)
			s.wait(slowestRetry)
			require.Empty(t, shown())
		})
	})
}

func TestAWatchNoticesAnEmptiedClusterThatHasPassedItsRevision(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		play(t, []string{"/app/a=a", "/app/b=b"}, args, func(s *scene) {
			s.Stop()
			s.Empty(false)
			s.Set("/app/a=A", "/app/b=B", "/app/c=C")
			s.Restart(s.t)
			s.wait(slowestRetry)
			require.Equal(t, "ab", shown(), "an etcd does not tell whether they come from a backup")
			s.Set("/app/a=A", "/app/b=B")
			s.wait(slowestRetry)
			require.Equal(t, "ABC", shown())
		})
	})
}

func TestOneSettingWithATTLStandsForNoOther(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		good := clitest.Start(t, commands)
		emptied := good.StartAnother()
		good.OK("put --ttl 1h /app/a a")
		good.OK("put --ttl 1h /app/b b")
		good.OK("render " + args)
		emptied.OK("put --ttl 1h /app/c c")
		emptied.Run(1, "", "render "+args)
		require.Equal(t, "ab", shown())

		good.OK("del /app/b")
		good.CompactAll()
		good.OK("render " + args)
		require.Equal(t, "a", shown())
	})
}

func TestASettingThatLooksLikeATaskCanBeLost(t *testing.T) {
	m, dir := clitest.Start(t, commands), t.TempDir()
	m.Put(0, "app/a", "a")
	backup := backUp(m)
	m.Put(0, "app/guilds/1123456789012345678", "premium")
	m.OK("render app " + dir)
	_, stderr := restore(m, backup).Run(1, "", "render app "+dir)
	require.Contains(t, stderr, `lacks "app/guilds/1123456789012345678"`)
}

func TestATemplateDoesNotWaitForAFinishedTask(t *testing.T) {
	dir := confdir(t, resource("a", "keys = ['/app']", `{{getv "/app/color"}}`))
	m, task := clitest.Start(t, commands), "/app/mails/0000000000000000001"
	m.Put(0, "/app/color", "blue")
	m.Put(0, task, "x", keylayout.MarkKey("/app/mails"), "")
	backup := backUp(m)
	m.OK("del " + task)
	m.OK("render --confdir " + dir)
	m = restore(m, backup)
	m.Put(0, "/app/color", "red")
	m.OK("render --confdir " + dir)
	require.Equal(t, "red", textOf(t, dir, "out/a"))
}

func TestASeenDeletionCountsAlthoughItsHistoryIsGone(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		play(t, []string{"/app/a=a", "/app/b=b"}, args, func(s *scene) {
			s.delete("/app/b")
			s.wait(0)
			_, err := s.Compact(s.t.Context(), &pb.CompactionRequest{Revision: s.Rev()})
			require.NoError(t, err)
			s.wait(roundAtLatest)
			require.Equal(t, "a", shown())
			require.Empty(t, s.stderr.String())
		})
	})
}

func TestInstancesMayComeBackUnderOtherNames(t *testing.T) {
	dir := confdir(t, resource("a", "", `{{service "web"}} {{service "db"}}`))
	good := clitest.Start(t, commands)
	emptied := good.StartAnother()
	for _, key := range []string{"web/1 w:1", "web/2 w:2", "db/1 d:1"} {
		good.OK("put --ttl 1h " + key)
	}
	good.Put(0, "web/bad", `{"Addr":"w:0"}`, "web/w:1/drained", "") // these need not come back
	good.OK("render --confdir " + dir)
	emptied.OK("put --ttl 1h web/3 w:3")
	_, stderr := emptied.Run(1, "", "render --confdir "+dir)
	require.Contains(t, stderr, `the cluster lacks "db/1", and`)
	require.Equal(t, "[w:1 w:2] [d:1]", textOf(t, dir, "out/a"))
	emptied.OK("put --ttl 1h db/2 d:2")
	emptied.OK("render --confdir " + dir)
	require.Equal(t, "[w:3] [d:2]", textOf(t, dir, "out/a"))
}

func TestAFolderGetsOnlySettings(t *testing.T) {
	m, dir := clitest.Start(t, commands), t.TempDir()
	m.Put(0, "app/color", "blue", "app/mails/0000000000000000001", "task", "app/web/h:1/drained", "")
	m.Put(0, keylayout.MarkKey("app/mails"), "")
	m.OK("put --ttl 1h app/web/h:2 h:2")
	m.OK("put --ttl 1h app/token secret")
	m.OK("render app " + dir)
	require.Equal(t, files{"color": "blue", "token": "secret"}, filesIn(t, dir))
}

func TestAConfirmationIsNoKeyOfAFile(t *testing.T) {
	bothTargets(t, func(t *testing.T, args string, shown func() string) {
		m := clitest.Start(t, commands)
		m.Put(0, "/app/a", "a", "/app/web/x", "")
		lease := m.NewLease()
		m.Put(lease, "/app/web/", "")
		m.OK("render " + args)
		m.EndLease(lease)
		m.CompactAll()
		m.OK("render " + args)
		require.Equal(t, "a", shown())
	})
}
