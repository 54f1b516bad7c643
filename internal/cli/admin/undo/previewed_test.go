package undo

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/clitest"
)

func TestAPrintedCommandWritesOnlyWhatWasShown(t *testing.T) {
	for name, ask := range map[string]func(at, backup string) string{
		"last deletion": func(string, string) string { return "undo app/" },
		"moment":        func(at, _ string) string { return "undo app/ --at " + at },
		"all changes": func(at, _ string) string {
			return "undo app/ --changed --created --at " + at
		},
		"backup":  func(_, backup string) string { return "undo app/ --backup " + backup },
		"history": func(string, string) string { return "history app/ --prefix" },
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Start(t, commands)
			at := m.Put(0, "app/color", "blue", "app/size", "1", "app/tokens/bob", "t")
			backup := saveBackup(m)
			m.OK("del app/color")
			printed := undoIn(t, m.OK(ask(at, backup)))

			m.OK("del app/tokens/bob")
			m.Put(0, "app/size", "2", "app/new", "3")
			m.OK(printed + " --yes")
			require.Equal(t, map[string]string{"app/color": "blue", "app/size": "2",
				"app/new": "3"}, m.All())
		})
	}
}

func TestAPreviewThatIsCompactedNeedsANewOne(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a", "1", "b", "1")
	backup := saveBackup(m)
	m.OK("del a")
	printed := undoIn(t, m.OK("undo '' --backup "+backup))
	m.OK("del b")
	m.CompactAll()
	_, stderr := m.Run(1, "", printed)
	require.Contains(t, stderr, "For a new preview, leave out --previewed and --yes")
	require.Empty(t, m.All())

	_, stderr = m.Run(1, "", "undo '' --at rev:2 --previewed 3")
	require.Contains(t, stderr, "give rev:N")
}

func TestAdvicePassesOverWritesThatChangedNothing(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "config/db", "good", "config/size", "1")
	want := m.All()
	for range 2 {
		m.Put(0, "config/db", "bad", "config/size", "1")
	}
	out := m.OK("history config/ --prefix")
	require.Contains(t, out, "The last overwrite: 1 key in 1 request, from revision 3")
	m.Put(0, "config/db", "bad")
	require.Contains(t, m.OK(undoIn(t, out)+" --yes"), "Done: 1 key.")
	require.Equal(t, want, m.All())
}

func TestAKeyThatItsOwnerHasLetGoStaysAway(t *testing.T) {
	m := clitest.Start(t, commands)
	owner := m.NewLease()
	m.Put(owner, "db/leader", "me", "db/web/1", `{"id":"1"}`, "db/web/2", "", "db/job", "")
	at := m.Put(0, "db/config", "x")
	backup := saveBackup(m)
	m.OK("del db/leader")
	m.OK("del db/web/ --prefix")
	_, err := m.Txn(t.Context()).
		Then(client.OpDelete("db/job"), client.OpPut("db/result", "done")).Commit()
	require.NoError(t, err)
	m.OK("del db/config")

	for _, source := range []string{"--at " + at, "--revisions 4-7", "--backup " + backup} {
		out := m.OK("undo db/ --exclude db/result " + source)
		require.Contains(t, out, "+ db/config  1 B\n1 key to bring back.\n", source)
		require.Contains(t, out, "db/leader had a lease, and its owner may have let it go")
	}
	m.OK("undo db/ --yes --at " + at)
	require.Equal(t, map[string]string{"db/config": "x", "db/result": "done"}, m.All())

	m.OK("undo db/ --yes --include db/leader --at " + at)
	require.Equal(t, "me", m.All()["db/leader"])
}

func TestLeasedKeysOfSeveralOwnersComeBack(t *testing.T) {
	m := clitest.Start(t, commands)
	owner, at := m.NewLease(), ""
	m.Put(owner, "s/again", "")
	for i, value := range []string{`{"user":"ann","addr":"203.0.113.9:51234"}`, `{"user":"bob"}`} {
		at = m.Put(m.NewLease(), fmt.Sprint("s/", i), value)
	}
	want := m.All()
	backup := saveBackup(m)
	m.OK("del s/ --prefix")
	m.Put(owner, "s/again", "") // its owner notices the loss, and later leaves
	m.OK("del s/again")
	delete(want, "s/again")

	require.Contains(t, m.OK("undo s/ --include s/0* --at "+at), "1 key to bring back")
	preview, _ := m.Run(0, "", "undo s/")
	m.OK(undoIn(t, preview))
	require.Equal(t, want, m.All())

	m.OK("del s/ --prefix")
	m.Put(0, "other", "")
	m.CompactAll() // now nothing tells how the keys were deleted
	require.Contains(t, m.OK("undo s/ --yes --backup "+backup), "Left alone: 3 of running programs")
}

func TestAKeyThatItsOwnerHasReplacedStaysAway(t *testing.T) {
	m := clitest.Start(t, commands)
	moved, stayed := m.NewLease(), m.NewLease()
	m.Put(moved, "web/a:1", "")
	m.Put(stayed, "web/b:1", "", "web/b:2", "")
	m.OK("del web/ --prefix")
	m.Put(moved, "web/a:2", "")
	m.OK("undo web/ --exclude web/b:2 --yes")
	m.OK("undo web/ --yes")
	require.Equal(t, map[string]string{"web/a:2": "", "web/b:1": "", "web/b:2": ""}, m.All())
}

func TestTheBackupOfAnotherClusterNeedsAFlag(t *testing.T) {
	staging := clitest.Start(t, commands)
	staging.Put(0, "conf/db", "staging-db")
	undo := "undo conf/ --backup " + saveBackup(staging)
	want := staging.All()

	t.Run("a cluster in use", func(t *testing.T) {
		m := clitest.Start(t, commands)
		m.Put(0, "conf/db", "production-db")
		m.OK("del conf/db")
		require.Contains(t, m.OK(undo), "so a write needs --foreign-backup")
		stdout, stderr := m.Run(1, "", undo+" --yes")
		require.Contains(t, stdout, "+ conf/db")
		require.Empty(t, m.All())
		m.OK(undoIn(t, stderr))
		require.Equal(t, want, m.All())
	})
	t.Run("a new cluster", func(t *testing.T) {
		m := clitest.Start(t, commands)
		m.OK(undo + " --yes")
		require.Equal(t, want, m.All())
	})
}

// That is the printed command on Windows, where a shell may drop an empty argument.
func TestAPatternCanStandForAllKeys(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a", "1", "/b", "2")
	m.OK("del '' --prefix")
	m.Run(128, "", "undo --revisions 3 --yes")
	require.Contains(t, m.OK("undo --include * --revisions 3 --yes"), "Done: 2 keys.")
	require.Contains(t, m.OK("dump --include *"), "Dumped 2 keys")
}

// The first holder has let go, and the mistake has deleted the key of the second one.
func TestALockDoesNotGoBackToAnEarlierHolder(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(m.NewLease(), "db/leader", "first")
	at := m.Put(0, "db/config", "x")
	m.OK("del db/leader")
	m.Put(m.NewLease(), "db/leader", "second")
	m.OK("del db/ --prefix")
	m.OK("undo db/ --yes --at " + at)
	require.Equal(t, map[string]string{"db/config": "x"}, m.All())
}

func TestALeasedKeyThatThePreviewHasLeftAloneStaysAway(t *testing.T) {
	m := clitest.Start(t, commands)
	owner := m.NewLease()
	m.Put(owner, "db/leader", "me")
	at := m.Put(0, "db/config", "x")
	m.OK("del db/leader")
	m.OK("del db/config")
	printed := undoIn(t, m.OK("undo db/ --at "+at))

	m.Put(owner, "db/leader", "me")
	m.Put(0, "db/other", "")
	m.OK("del db/ --prefix")
	m.OK(printed)
	require.Equal(t, map[string]string{"db/config": "x"}, m.All())
}

func TestAPreviewOfAPinnedCommandKeepsItsPin(t *testing.T) {
	m := clitest.Start(t, commands)
	at := m.Put(0, "app/color", "blue", "app/token", "t")
	m.OK("del app/color")
	printed := undoIn(t, m.OK("undo app/ --at "+at))
	m.OK("del app/token")
	m.OK(undoIn(t, m.OK(strings.TrimSuffix(printed, " --yes"))))
	require.Equal(t, map[string]string{"app/color": "blue"}, m.All())
}

func TestTheBackupOfAnAncestorNeedsNoFlag(t *testing.T) {
	var backup bytes.Buffer
	m := clitest.Start(t, commands, func(cfg *cairn.Config) {
		ancestor, err := cairn.Start(t.Context(), *cfg)
		require.NoError(t, err)
		c, err := client.NewFromURL(ancestor.URL())
		require.NoError(t, err)
		_, err = c.Put(t.Context(), "conf/db", "x")
		require.NoError(t, err)
		resp, err := c.SnapshotWithVersion(t.Context())
		require.NoError(t, err)
		_, err = backup.ReadFrom(resp.Snapshot)
		require.NoError(t, errors.Join(err, resp.Snapshot.Close(), c.Close(), ancestor.Stop()))
		cfg.ForceNewCluster = true
	})
	path := filepath.Join(t.TempDir(), "backup.db")
	require.NoError(t, os.WriteFile(path, backup.Bytes(), 0o600))
	m.OK("del conf/db")
	require.Contains(t, m.OK("undo conf/ --yes --backup "+path), "it has the history")
	require.Equal(t, map[string]string{"conf/db": "x"}, m.All())
}
