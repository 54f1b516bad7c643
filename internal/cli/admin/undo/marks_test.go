package undo

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
	"github.com/cairn-kv/cairn/test/clitest"
)

// moveKey is one request of a move in the console.
func moveKey(t *testing.T, c *client.Client, mark changemark.Mark, from, to, value string) int64 {
	resp, err := c.Txn(changemark.With(t.Context(), mark)).
		Then(client.OpPut(to, value), client.OpDelete(from)).Commit()
	require.NoError(t, err)
	return resp.Header.Revision
}

func TestOneRevisionLeadsToItsWholeChange(t *testing.T) {
	m, mark := clitest.Start(t, commands), changemark.New(changemark.Move)
	m.Put(0, "sd/config/a", "1", "sd/config/b", "1")
	want := m.All()
	for _, name := range []string{"a", "b"} {
		moveKey(t, m.Client, mark, "sd/config/"+name, "sd/settings/"+name, "1")
		m.Put(0, "sd/orders/"+name, "paid")
		want["sd/orders/"+name] = "paid"
	}
	require.Contains(t, m.OK("undo sd/"), "To undo that one: cairn undo sd/ --revisions 3,5 ")
	require.Contains(t, m.OK("undo sd/ --revisions 5 --yes"),
		"The revisions 3,5 are one move, so the undo takes them all.")
	require.Equal(t, want, m.All())
}

func TestALoadIsTheLastChangeWithAllItsRequests(t *testing.T) {
	m := clitest.Start(t, commands)
	var lines strings.Builder
	for i := range 300 {
		fmt.Fprintf(&lines, `{"key":"a/%d/%d","value":"v"}`+"\n", i/200, i)
	}
	m.Run(0, lines.String(), "load - --partial --encoding text")
	require.Contains(t, m.OK("undo a/"), "The last change: 300 keys added in 10 requests of one load")
	require.Contains(t, m.OK("undo a/1/"), "has also written 200 keys outside of a/1/")
	m.Put(0, "a/of-a-program", "")
	require.Contains(t, m.OK("undo a/"), "To undo that load: cairn undo a/ --revisions 2-11 ")
}

func TestAnotherUserCannotAddToAChange(t *testing.T) {
	m, mark := clitest.Start(t, commands), changemark.New(changemark.Move)
	m.Put(0, "a/1", "x", "a/2", "y")
	m.AllowOnly("readwrite a/ --prefix")
	own := moveKey(t, m.LoginAs("ann", "a"), mark, "a/1", "a/one", "x")
	moveKey(t, m.LoginAs("root", "r"), mark, "a/2", "a/two", "y")
	m.OK(fmt.Sprint("undo a/ --user ann:a --yes --revisions ", own))
	require.Equal(t, "a/1\nx\na/two\ny\n", m.OK("get a/ --prefix --user ann:a"))
	out := m.OK("history a/ --prefix --user ann:a")
	require.Contains(t, out, "(another)")
	require.NotContains(t, out, "root")
}

func TestTheLastCopyOfAMovedValueStays(t *testing.T) {
	m, mark := clitest.Start(t, commands), changemark.New(changemark.Move)
	at := m.Put(0, "r/db", "on", "r/x/db", "on")
	moveKey(t, m.Client, mark, "r/db", "r2/db", "on")
	moveKey(t, m.Client, mark, "r/x/db", "r2/x/db", "on")
	moved := m.All()
	for _, line := range []string{"r2/ --revisions 3", "r --revisions 3 --exclude r/*",
		"r2/ --created --at " + at} {
		require.Contains(t, m.OK("undo "+line+" --yes"), "2 with the last copy of a moved value")
		require.Equal(t, moved, m.All(), line)
	}

	m.Put(0, "r/db", "of a program")
	out := m.OK("undo r --revisions 3 --yes")
	require.Contains(t, out, "Left alone: r/db was written again later.")
	require.Contains(t, out, "Left alone: r2/db has the last copy of the value of r/db")
	want := map[string]string{"r/db": "of a program", "r/x/db": "on", "r2/db": "on"}
	require.Equal(t, want, m.All())
	require.Contains(t, out, "once more with: --include r2/db\n")
	m.OK("undo r --revisions 3 --yes --include r2/db")
	maps.DeleteFunc(want, func(key, _ string) bool { return key == "r2/db" })
	require.Equal(t, want, m.All())
}

func TestAMoveFromKeysThatTheUserMayNotReadStays(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "hidden/k", "v")
	moveKey(t, m.Client, changemark.New(changemark.Move), "hidden/k", "a/k", "v")
	m.AllowOnly("readwrite a/ --prefix")
	out := m.OK("undo a/ --revisions 3 --yes --user ann:a")
	require.Contains(t, out, "a/k has the last copy of the value of a key that this user may not read")
	require.NotContains(t, out, "Done")
}

func TestTwoMovesGoBackToTheFirstName(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a/1", "v")
	moveKey(t, m.Client, changemark.New(changemark.Move), "a/1", "a/2", "v")
	moveKey(t, m.Client, changemark.New(changemark.Move), "a/2", "a/3", "v")
	m.OK("undo a/ --revisions 3-4 --yes")
	require.Equal(t, map[string]string{"a/1": "v"}, m.All())
}

func TestASettingWithTheNameOfATaskIsTheLastChange(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "tenants/other", "x")
	m.Put(0, "tenants/1799155200418230114", "wrong")
	require.Contains(t, m.OK("undo tenants/"), "- tenants/1799155200418230114")
}

func TestAWriteDuringTheUndoKeepsTheMovedValue(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a/old", "v")
	moveKey(t, m.Client, changemark.New(changemark.Move), "a/old", "a/new", "v")
	m.Tap = clitest.OnOutput(func(line string) {
		if strings.Contains(line, "to bring back") {
			m.Put(0, "a/old", "of a program")
		}
	})
	require.Contains(t, m.OK("undo a/ --revisions 3 --yes"), "Left alone: a/new, because of a write")
	require.Equal(t, map[string]string{"a/old": "of a program", "a/new": "v"}, m.All())
}

func TestThePrintedCommandTakesNoLaterRequestOfAChange(t *testing.T) {
	for _, line := range []string{"undo a/", "undo a/ --revisions 3"} {
		t.Run(line, func(t *testing.T) {
			m, mark := clitest.Start(t, commands), changemark.New(changemark.Move)
			m.Put(0, "a/1", "x", "a/2", "y")
			moveKey(t, m.Client, mark, "a/1", "a/one", "x")
			_, printed, found := strings.Cut(m.OK(line), "To do it: cairn ")
			require.True(t, found, line)
			printed, _, _ = strings.Cut(printed, "\n")
			moveKey(t, m.Client, mark, "a/2", "a/two", "y")

			require.Contains(t, m.OK(printed),
				"Left alone: the revisions 4, which that move has made after the preview.")
			require.Equal(t, map[string]string{"a/1": "x", "a/two": "y"}, m.All())
		})
	}
}

func TestATransactionThatAlsoPutsJoinsNoRunOfDeletions(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a/1", "x", "a/2", "x", "a/3", "x", "a/todo", "order")
	remove := func(key string, puts ...client.Op) {
		_, err := m.Client.Txn(t.Context()).Then(append(puts, client.OpDelete(key))...).Commit()
		require.NoError(t, err)
	}
	remove("a/1")
	remove("a/todo", client.OpPut("a/done", "paid"))
	remove("a/2")
	remove("a/3")
	for _, flags := range []string{"", " --deleted", " --deleted --limit 0", " --deleted --limit 1"} {
		require.Regexp(t, `cairn undo a/ --revisions (3,5-6|5-6|6) `,
			m.OK("history a/ --prefix"+flags))
		require.NotRegexp(t, `--revisions 3-`, m.OK("history a/ --prefix"+flags), flags)
	}
}
