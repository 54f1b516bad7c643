package undo

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestUndoChangesOnlyWhatIsAskedFor(t *testing.T) {
	m := clitest.Start(t, commands)
	const binary = "a/\x00\x1b[2J\xff"
	alive, ended := m.NewLease(), m.NewLease()
	m.Put(alive, "a/leader", "1")
	m.Put(ended, "a/lock", "1")
	undo := "undo a/ --at " + m.Put(0, binary, "\x00\xff", "a/changed", "1", "a/same", "")
	m.OK("del a/ --prefix")
	m.EndLease(ended)
	m.Put(0, "a/changed", "2", "a/new", "2", "a/same", "")
	want := m.All()

	require.Equal(t, `+ a/\x00\x1b[2J\xff  2 B
+ a/leader  1 B
2 keys to bring back.
Left alone: 1 whose lease has ended, 1 changed since (--changed resets them), `+
		`1 created since (--created deletes them).
Nothing was written. To do it: cairn undo a/ --at rev:4 --previewed rev:6 --yes
Left alone: the lease of a/lock has ended.
Warning: a/leader comes back with its lease. A lock is then held again, and an instance is `+
		`registered again.
`, regexp.MustCompile(` --command-timeout.* --endpoints \S+`).ReplaceAllString(m.OK(undo), ""))
	require.Equal(t, want, m.All())

	require.Contains(t, m.OK(undo+" --yes"), "Done: 2 keys.")
	want[binary], want["a/leader"] = "\x00\xff", "1"
	require.Equal(t, want, m.All())
	require.Contains(t, m.OK(undo+" --yes"), "Nothing to bring back")

	require.Contains(t, m.OK(undo+" --yes --changed --created"), "~ a/changed  1 B\n- a/new  1 B\n")
	m.EndLease(alive)
	require.Equal(t, map[string]string{binary: "\x00\xff", "a/changed": "1", "a/same": ""}, m.All())
}

func TestUndoKeepsWhatChangesAfterItsPreview(t *testing.T) {
	m := clitest.Start(t, commands)
	lease := m.NewLease()
	m.Put(lease, "leased", "old")
	m.Put(m.NewLease(), "d", "old")
	at := m.Put(0, "a", "old", "b", "old", "c", "old")
	m.OK("del '' --prefix")
	m.Put(0, "c", "new", "e", "new")
	m.Tap = clitest.OnOutput(func(line string) {
		if strings.Contains(line, "to bring back") {
			m.Put(0, "b", "newer", "c", "newer", "e", "newer")
			m.EndLease(lease)
			_, err := m.Compact(t.Context(), 7)
			require.NoError(t, err)
		}
	})
	require.Contains(t, m.OK("undo '' --yes --changed --created --at "+at),
		"Done: 2 keys.\nLeft alone: 3 changed meanwhile, 1 whose lease has ended meanwhile.")
	require.Equal(t, map[string]string{"a": "old", "b": "newer", "c": "newer", "d": "old",
		"e": "newer"}, m.All())
}

func TestHistoryFindsTheRevision(t *testing.T) {
	m := clitest.Start(t, commands)
	require.Contains(t, m.OK("history a/"), "Add --prefix")
	m.Put(0, "a/1", "x\n\x1b")
	m.Put(0, "a/3", "12", "a/2", "345", "b", "")
	m.OK("del a/ --prefix")
	m.Put(0, "b", "")
	times := regexp.MustCompile(`(?m)^[-\d :]{19} +|, at .* UTC`)
	history := func(flags string) string {
		return times.ReplaceAllString(m.OK("history a/ --prefix "+flags), "")
	}
	const head = "TIME (UTC)             REVISION  USER        CHANGE\n"
	const deletion = "4  -           deleted 3 keys: a/1 ... a/3\n"
	hint := "The last deletion: 3 keys in 1 request, from revision 4.\n"
	hint += fmt.Sprintf("To undo the last deletion: cairn undo a/ --revisions 4 --command-timeout %v "+
		"--dial-timeout %[1]v --endpoints %s\n", testtime.Patience, m.Endpoints()[0])
	require.Equal(t, head+`2  -           put a/1, 3 B
    a/1:
    @@ -0,0 +1,2 @@
    +x
    +\x1b
    \ No newline at end of file
3  -           put 2 keys: a/2 ... a/3, 5 B
    a/3 = 12
    a/2 = 345
`+deletion+hint, history("--values --limit 0"))
	require.Equal(t, head+deletion+hint, history("--deleted"))
	require.Equal(t, head+deletion+hint, history("--since rev:3"))
	require.Contains(t, history("--limit 1"), head+deletion+"Not shown: 2 older revisions")
	require.Contains(t, history("-w json"),
		`"deleted":{"keys":3,"first":"YS8x","last":"YS8z"},"ending":"deleted"}`)
	m.OK("compaction 3")
	require.Contains(t, history("--since 1h"),
		head+deletion+"Compaction has removed the history up to revision 3")
}

func TestRefusalsNameTheNextStepAndWriteNothing(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "a/1", "x", "a/2", "x", "b", "x")
	dump, _ := m.Run(0, "", "dump a/")
	for _, line := range []string{
		"del '' --prefix", "compaction 2", "user add root:r", "user grant-role root root",
		"user add ann:a", "role add r", "user grant-role ann r",
		"role grant-permission r read a/ --prefix", "role grant-permission r write a/1", "auth enable",
	} {
		m.OK(line)
	}
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"undo a/ --changed", 128, "give --at rev:N"},
		{"undo a/x", 1, `found no change of "a/x" after revision 2`},
		{"undo a/ --at 2", 128, "rev:N"},
		{"undo a/ --at latest", 128, "without --archive"},
		{"undo a/ --at 10h", 1, "knows times only since"},
		{"undo a/ --at rev:2 --exclude cache/*", 128, `such as "*cache/*"`},
		{"undo a/ --at rev:2 --pause-controllers", 1, "run `cairn kube undo"},
		{"undo --namespace shop", 1, "run `cairn kube undo namespace/NAME`"},
		{"undo /registry/pods/a/b --cascade", 1, "`cairn kube undo KIND/NAME -n"},
		{"dump /registry/ --namespace ''", 128, "not the name of a namespace"},
		{"kube undo ns/shop", 1, `may not read all of "/registry/"`},
		{"dump a/ --at rev:1", 1, "runs without --history-keep"},
		{"undo a/ --at rev:1 --yes", 1, "compaction has removed revision 1"},
		{"dump a/ --rev 1", 1, "compaction has removed revision 1"},
		{"undo a/ --at rev:9 --yes", 1, "has not reached revision 9"},
		{"undo a/ --at rev:2 --yes", 1, `may not write "a/2"`},
		{"load -", 1, `line 2: etcdserver: permission denied: this user may not write "a/2"`},
		{"dump ''", 1, `may not read all of ""`},
		{"history b", 1, `may not read all of "b"`},
	} {
		_, stderr := m.Run(c.code, dump, c.line+" --user ann:a")
		require.Contains(t, stderr, c.want)
	}
	_, stderr := m.Run(1, dump, "load - --user ann")
	require.Contains(t, stderr, "set ETCDCTL_PASSWORD")
	require.Empty(t, m.OK("get '' --prefix --user root:r"))
	require.Contains(t, m.OK("history a/ --prefix --user ann:a"), "deleted 2 keys")
	require.Contains(t, m.OK("undo a/1 --at rev:2 --yes --user ann:a"), "Done: 1 key.")
	require.Contains(t, m.OK("undo '' --at rev:2 --yes --user root:r"), "Done: 2 keys.")
}

func TestUndoLeavesOutAKeyWhoseLeaseIsForbidden(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(m.NewLease(), "a/2", "the largest", "b", "x")
	m.Put(m.NewLease(), "a/3", "x")
	at := m.Put(0, "a/1", "x")
	for _, line := range []string{"del a/ --prefix", "user add root:r", "user add ann:secret",
		"role add r", "user grant-role ann r", "role grant-permission r readwrite a/ --prefix",
		"user grant-role root root", "auth enable"} {
		m.OK(line)
	}
	require.Regexp(t, "undo a/ .* --user ann\n$", m.OK("history a/ --prefix --user ann:secret"))
	stdout, stderr := m.Run(1, "", "undo a/ --yes --user ann:secret --at "+at)
	require.Contains(t, stdout, "Done: 2 keys.")
	require.Contains(t, stderr, "left out 1 key whose lease")
	require.Contains(t, m.OK("undo a/ --prefix --yes --user root:r --at "+at), "Done: 1 key.")
}
