package undo

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestUndoWithoutAMomentTakesTheLastDeletion(t *testing.T) {
	m := clitest.Start(t, commands)
	_, stderr := m.Run(1, "", "undo a/")
	require.Contains(t, stderr, `found no change of "a/"`)

	m.Put(0, "a/1", "x", "a/2", "y", "a/3", "z", "b", "1")
	m.OK("del a/1 a/3")
	m.OK("del b")
	lease := m.NewLease()
	m.Put(lease, "a/session", "")
	m.EndLease(lease)
	preview := m.OK("undo a/")
	require.Contains(t, preview, "The last deletion: 2 keys in 1 request, from revision 3")
	require.Contains(t, preview, "+ a/1  1 B\n+ a/2  1 B\n2 keys to bring back.\n")
	require.Equal(t, map[string]string{"a/3": "z"}, m.All())

	// The printed command names its revision, so a later deletion does not change what it does.
	advice := regexp.MustCompile(`To do it: cairn (.*)`).FindStringSubmatch(preview)
	require.NotNil(t, advice, preview)
	m.Put(0, "a/4", "new")
	m.OK("del a/4")
	require.Contains(t, m.OK(advice[1]), "Done: 2 keys.")
	require.Equal(t, map[string]string{"a/1": "x", "a/2": "y", "a/3": "z"}, m.All())

	require.Contains(t, m.OK("undo a/4 --exact --yes"), "Done: 1 key.")
	require.Equal(t, "new", m.All()["a/4"])
}

func TestUndoWithoutAMomentLeavesWhatAProgramHasReleased(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a/setting", "x")
	m.Put(m.NewLease(), "a/claim", "")
	m.OK("del a/setting")
	m.OK("del a/claim")
	require.Contains(t, m.OK("undo a/ --yes"), "A newer deletion of keys with a lease")
	require.Equal(t, map[string]string{"a/setting": "x"}, m.All())
}

func TestUndoWithoutAMomentOffersTheNewestChange(t *testing.T) {
	for want, change := range map[string][]client.Op{
		"1 key changed": {client.OpPut("a/pool", "100")},
		"1 key added":   {client.OpPut("a/new", "x")},
		"1 key deleted, 1 key changed, 2 keys added": {client.OpPut("a/pool", "100"),
			client.OpPut("a/x", ""), client.OpPut("a/y", ""), client.OpDelete("a/size")},
	} {
		t.Run(want, func(t *testing.T) {
			m := clitest.Start(t, commands)
			m.Put(0, "a/password", "old", "a/pool", "10", "a/size", "1")
			m.OK("del a/password")
			before := m.All()
			commit(m, change...)
			after := m.All()

			m.Run(1, "", "undo a/ --yes")
			require.Equal(t, after, m.All(), "a script that wants the deletion gets no other undo")
			preview, _ := m.Run(0, "", "undo a/")
			require.Contains(t, preview, "The last change: "+want+" in 1 request, from revision 4")
			require.NotContains(t, preview, "a/password")
			m.OK(undoIn(t, preview))
			require.Equal(t, before, m.All())
		})
	}
}

func TestTheDeletionBeforeTheNewestChangeHasItsCommand(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a/color", "blue", "a/size", "10")
	m.OK("del a/ --prefix")
	m.Put(0, "a/new", "x")
	_, stderr := m.Run(1, "", "undo a/ --yes")
	earlier := regexp.MustCompile(`To undo that one: cairn (.*)`).FindStringSubmatch(stderr)
	require.NotNil(t, earlier, stderr)
	m.OK(earlier[1] + " --yes")
	require.Equal(t, map[string]string{"a/color": "blue", "a/size": "10", "a/new": "x"}, m.All())
}

func TestAProgramThatWritesADeletedKeyAgainHidesNoDeletion(t *testing.T) {
	for _, writes := range []int{1, 3} {
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			m := clitest.Start(t, commands)
			m.Put(0, "a/color", "blue", "a/size", "10")
			m.OK("del a/ --prefix")
			for i := range writes {
				m.Put(0, "a/color", fmt.Sprint("green", writes-i))
			}
			preview, stderr := m.Run(0, "", "undo a/")
			require.Contains(t, preview, "To do it: cairn undo a/ --revisions 3 ")
			require.Contains(t, stderr, "A newer change, which writes deleted keys again: 1 key")
			m.OK("undo a/ --yes")
			require.Equal(t, map[string]string{"a/color": "green1", "a/size": "10"}, m.All())
		})
	}
}

func TestUndoWithoutAMomentDoesNotTakeAPartOfTheLastDeletion(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a/1", "x", "b/1", "y")
	want := m.All()
	m.OK("del a/1")
	m.OK("del b/1")
	_, stderr := m.Run(1, "", "undo '' --yes")
	require.Empty(t, m.All())
	for _, line := range regexp.MustCompile(`(?m): cairn (.*)`).FindAllStringSubmatch(stderr, -1) {
		m.OK(line[1] + " --yes")
	}
	require.Equal(t, want, m.All())
}

func TestTheDeletionOfAKeyWithATTLIsFound(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(m.NewLease(), "a/token", "t")
	m.OK("del a/token")
	require.Contains(t, m.OK("undo a/"), "The last deletion: 1 key in 1 request, from revision 3")
	m.OK("undo a/token --exact --yes")
	require.Equal(t, map[string]string{"a/token": "t"}, m.All())
}

func TestUndoWithoutAMomentDeletesAndResetsNothing(t *testing.T) {
	for _, written := range []string{"a/created", "a/changed"} {
		t.Run(written, func(t *testing.T) {
			m := clitest.Start(t, commands)
			m.Put(0, "a/deleted", "old", "a/changed", "old")
			before := m.All()
			_, err := m.Txn(t.Context()).
				Then(client.OpDelete("a/deleted"), client.OpPut(written, "new")).Commit()
			require.NoError(t, err)
			m.Put(m.NewLease(), "a/claim", "")
			m.OK("del a/claim")
			after := m.All()

			_, stderr := m.Run(1, "", "undo a/ --yes")
			require.Equal(t, after, m.All())
			advice := regexp.MustCompile(`To do it: cairn (.*)`).FindStringSubmatch(stderr)
			require.NotNil(t, advice, stderr)
			m.OK(advice[1])
			require.Equal(t, before, m.All())
		})
	}
}

func TestUndoWithoutAMomentSearchesTheArchive(t *testing.T) {
	dir := t.TempDir()
	m := clitest.Start(t, commands, func(c *cairn.Config) {
		c.Archive.URL, c.Archive.KeyFile, c.Archive.Every = dir, "none", 10*time.Millisecond
	})
	m.Put(0, "a/1", "x", "a/2", "y")
	testtime.Until(t, "the keys in the archive", func() bool {
		p, out, _ := clitest.Program(t, commands, "", "a/", "--archive", dir,
			"--endpoints", m.Endpoints()[0])
		p.Short = []string{"dump"}
		return p.Run() == 0 && out.Len() > 0
	})
	m.OK("del a/ --prefix")
	m.Put(0, "b", "1")
	m.CompactAll()

	_, stderr := m.Run(1, "", "undo a/")
	require.Contains(t, stderr, "compaction has removed the history")
	preview := m.OK("undo a/ --archive " + dir)
	advice := regexp.MustCompile(`To do it: cairn (.*)`).FindStringSubmatch(preview)
	require.NotNil(t, advice, preview)
	m.OK(advice[1])
	require.Equal(t, map[string]string{"a/1": "x", "a/2": "y", "b": "1"}, m.All())
}

func TestLocksInTheMiddleOfASpanAreNoPartOfIt(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a", "1", "b", "1")
	lease := m.NewLease()
	lock := fmt.Sprintf("lock/%x", int64(lease))
	m.Put(0, "a", "2")
	m.Put(lease, lock, "")
	m.Put(0, "b", "2")
	require.NotContains(t, m.OK("undo '' --revisions 3-5"), "running programs")
	require.Contains(t, m.OK("undo '' --revisions 4"), "1 of running programs")
	require.Contains(t, m.OK("undo "+lock+" --revisions 3-5"), "1 key to delete")
}

func TestAnUndoThatLeavesTheLastDeletionIsNoSuccess(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a/1", "x")
	m.OK("del a/1")
	m.Put(0, "a/new", "x")
	m.Put(m.NewLease(), "a/new", "y") // so the newest change has nothing to undo
	_, stderr := m.Run(1, "", "undo a/ --yes")
	require.Contains(t, stderr, "the last change has nothing to bring back")
}
