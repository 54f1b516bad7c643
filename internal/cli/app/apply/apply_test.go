//go:build long

package apply

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/admin/limitcmd"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	"github.com/cairn-kv/cairn/internal/cli/admin/undo"
	"github.com/cairn-kv/cairn/internal/cli/app/render"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/test/clitest"
)

func commands(s *frame.Session) {
	a := s
	s.Add("", Command(a), undo.Command(a), past.HistoryCommand(a), render.Command(a))
	s.Add("", limitcmd.Command(a))
}

// printed returns the command after a text, for a run of the test, which adds these flags itself.
func printed(t *testing.T, output, lead string) string {
	t.Helper()
	_, rest, found := strings.Cut(output, lead+": cairn ")
	require.True(t, found, output)
	line, _, _ := strings.Cut(rest, "\n")
	var kept []string
	for all := strings.Fields(line); len(all) > 0; all = all[1:] {
		if all[0] == "--endpoints" || strings.HasSuffix(all[0], "-timeout") {
			all = all[1:]
		} else {
			kept = append(kept, all[0])
		}
	}
	return strings.Join(kept, " ")
}

func revisionOf(m *clitest.Member) int64 {
	revision, err := frame.CheckRead(m.T.Context(), m.Client, "any", 0)
	require.NoError(m.T, err)
	return revision
}

// settingsFile returns a file with the settings from one number up to another.
func settingsFile(t *testing.T, from, to int, value string) string {
	var text strings.Builder
	for i := from; i < to; i++ {
		_, _ = fmt.Fprintf(&text, "k%05d: %s\n", i, value)
	}
	return filepath.Join(folderOf(t, map[string]string{"a.yaml": text.String()}), "a.yaml")
}

func TestPreviewWriteAndUndo(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "app/changed", "one\nold-secret\n", "app/equal", "1", "app/extra", "old-secret",
		"app2/other", "1")
	m.Put(m.NewLease(), "app/instance", "1")
	before, revision := m.All(), revisionOf(m)
	apply := "apply " + folderOf(t, map[string]string{"changed": "one\nnew-secret\n", "equal": "1",
		"new": "new-secret"}) + " app"

	require.Contains(t, m.OK(apply), "~ app/changed\n+ app/new\n"+
		"1 key to create, 1 key to change, 1 key equal.\n"+
		"Left alone: 1 key that the files lack (--prune deletes them), 1 key with a lease.\n")
	require.Contains(t, m.OK(apply+" --prune --values"), `~ app/changed
    @@ -1,2 +1,2 @@
     one
    -old-secret
    +new-secret
- app/extra
    -old-secret
+ app/new
    +new-secret
`)
	preview, stderr := m.Run(exitDrift, "", apply+" --prune --exit-code")
	require.Empty(t, stderr)
	require.Equal(t, revision, revisionOf(m))

	done := m.OK(printed(t, preview, "To do it"))
	require.NotContains(t, preview+done, "secret")
	require.Regexp(t, fmt.Sprintf("Done: 3 keys in revision %d.\nTo undo it: .*\n$", revision+1), done)
	require.Equal(t, map[string]string{"app/changed": "one\nnew-secret\n", "app/equal": "1",
		"app/new": "new-secret", "app/instance": "1", "app2/other": "1"}, m.All())
	require.Contains(t, m.OK(apply+" --prune --exit-code"), "Nothing to change: 3 keys equal.")
	m.OK(apply + " --prune --yes")
	require.Equal(t, revision+1, revisionOf(m))

	m.OK(printed(t, done, "To undo it") + " --yes")
	require.Equal(t, before, m.All())
}

func TestWithoutPruneOnlyTheLastItemsOfAListAreDeleted(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "app/admins/0", "carol", "app/admins/443", "no item", "app/admins/note", "1",
		"app/admins/1.bak", "1", "app/password", "by hand", "app/other/1", "1")
	want := m.All()
	want["app/origins/"], want["app/password/"] = "", ""
	m.Put(0, "app/origins/0", "*")
	for number := range 11 {
		m.Put(0, fmt.Sprintf("app/admins/%d/name", number+1), "bob")
	}
	before := m.All()
	preview, _ := m.Run(0, "admins: [carol]\n", "apply - app --name a.yaml --expand")
	require.Contains(t, preview, "- app/admins/10/name\n")
	require.Contains(t, preview, "the last items of a list that is shorter now")
	done, _ := m.Run(0, "admins: [carol]\norigins: []\npassword: null\n",
		"apply - app --name a.yaml --expand --yes")
	require.Equal(t, want, m.All())
	m.OK(printed(t, done, "To undo it") + " --yes")
	require.Equal(t, before, m.All())
}

func TestAListOfSpringBecomesShorter(t *testing.T) {
	m := clitest.Start(t, commands)
	const line = "apply - app --name a.properties --expand --yes"
	m.Run(0, "a[0].x=1\na[1].x=2\na[7]=3\nb[0]=1\nb[1]=2\nb[2]=3\n", line)
	m.Run(0, "a[0].x=1\nb[1]=9\n", line)
	require.Equal(t, map[string]string{"app/a[0].x": "1", "app/a[7]": "3", "app/b[0]": "1",
		"app/b[1]": "9", "app/b[2]": "3"}, m.All())
}

func TestAnItemKeepsAKeyThatSomebodyHasAdded(t *testing.T) {
	m := clitest.Start(t, commands)
	const line = "apply - app --name a.yaml --expand --yes"
	m.Run(0, "dbs: [{host: a}, {host: b}]", line)
	m.Put(0, "app/dbs/0/password", "s3cret")
	for _, file := range []string{"dbs: [{host: a}, {host: b}]", "dbs: [{host: c}]"} {
		m.Run(0, file, line)
		require.Equal(t, "s3cret", m.All()["app/dbs/0/password"])
	}
	require.Len(t, m.All(), 2)
}

func TestAnItemThatMovesUpInheritsNothingWithoutAQuestion(t *testing.T) {
	m := clitest.Start(t, commands)
	const line = "apply - app --name a.yaml --expand --yes"
	const both = "users: [{name: ann, admin: true}, {name: bob}]\nhosts: [a, b]\n"
	const onlyBob = "users: [{name: bob}]\nhosts:\n# - a\n"
	m.Run(0, both, line)
	before := m.All()
	_, stderr := m.Run(1, onlyBob, line)
	require.Contains(t, stderr, `would get its key "app/users/0/admin"`)
	require.Equal(t, before, m.All())

	m.Run(0, onlyBob, printed(t, stderr, "To keep it"))
	want := map[string]string{"app/users/0/name": "bob", "app/users/0/admin": "true",
		"app/hosts": ""}
	require.Equal(t, want, m.All())
	m.Run(0, both, line)
	m.Run(0, onlyBob, line+" --prune")
	delete(want, "app/users/0/admin")
	require.Equal(t, want, m.All())
}

func TestThePreviewMarksWhatSomebodyHasChangedSinceTheLastApply(t *testing.T) {
	m := clitest.Start(t, commands)
	const line = "apply - app --name a.yaml --expand --prune"
	const old, next = "{a: 1, b: 1, c: 1, d: 1}", "{a: 1, b: 2, c: 1, d: 1, e: 1}"
	m.Put(0, "app/a", "before the first apply")
	done, _ := m.Run(0, old, line+" --yes")
	require.NotContains(t, done, "!")
	m.Put(0, "app/a", "hotfix")
	m.Put(0, "app/extra", "1")
	m.OK("del app/c")

	const when = `at \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC, in revision`
	preview, _ := m.Run(0, next, line)
	require.Regexp(t, `\n! app/extra was changed since the last apply, `+when+` 5.
! app/a was changed since the last apply, `+when+` 4.
! app/c was deleted since the last apply, (with del, )?`+when+` 6.
2 keys to create`, preview)

	m.CompactAll()
	done, _ = m.Run(0, next, line+" --yes")
	require.Contains(t, done, "! app/a was changed since the last apply")
	preview, _ = m.Run(0, old, line)
	require.NotContains(t, preview, "!")
}

func TestThePreviewCountsTheEditsThatItDoesNotName(t *testing.T) {
	m := clitest.Start(t, commands)
	line := "apply " + settingsFile(t, 0, maxQuestions+3, "1") + " app --expand"
	m.OK(line + " --yes")
	for i := range maxQuestions + 2 {
		m.Put(0, fmt.Sprintf("app/k%05d", i), "2")
	}
	preview := m.OK(line)
	require.Equal(t, maxQuestions, strings.Count(preview, " was changed since the last apply"))
	require.Contains(t, preview, "! 2 more keys changed since the last apply, too.\n")
}

func TestANameWithoutAValueDeletesNoKeysThatWereNoList(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "app/users/1042/name", "ann", "app/orders/1", "a", "app/pages/404", "a",
		"app/hosts/007", "a", "app/hosts/-1", "a")
	want := m.All()
	want["app/users/"], want["app/orders/"], want["app/pages"] = "", "", ""
	want["app/hosts/0"] = "b"
	for range 2 {
		m.Run(0, "users: null\norders: []\npages:\nhosts: [b]\n",
			"apply - app --name a.yaml --expand --yes")
		require.Equal(t, want, m.All())
	}
}

func TestStandardInputIsOneFile(t *testing.T) {
	m := clitest.Start(t, commands)
	const broken = "{\"a\": 1,}"
	_, stderr := m.Run(1, broken, "apply - app --name a.json --yes")
	require.Regexp(t, "a.json, line 1: this is not valid JSON.*add --skip-check", stderr)
	preview, _ := m.Run(0, broken, "apply - app --name a.json --skip-check")
	_, stderr = m.Run(1, "\n", printed(t, preview, "To do it"))
	require.Contains(t, stderr, "standard input is empty")
	_, stderr = m.Run(1, broken, "apply - app --name a.txt --user ann")
	require.Contains(t, stderr, "give the password in ETCDCTL_PASSWORD")
	require.Empty(t, m.All())

	done, _ := m.Run(0, broken, printed(t, preview, "To do it"))
	require.Equal(t, map[string]string{"app/a.json": broken}, m.All())
	m.OK(printed(t, done, "To undo it") + " --yes")
	require.Empty(t, m.All())
}

func TestUndoAndHistoryShowTheSameDiff(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "app/a", "1\n2\n3\n4\n\told\n", "app/b", "old")
	dir := folderOf(t, map[string]string{"a": "1\n2\n3\n4\n\tnew\x1b\n", "b": "new"})
	const context = "    @@ -2,4 +2,4 @@\n     2\n     3\n     4\n"
	const forth = context + "    -\told\n    +\tnew\\x1b\n"
	done := m.OK("apply " + dir + " app --values --yes")
	require.Contains(t, done, "~ app/a\n"+forth)
	history := m.OK("history app/ --prefix --values")
	require.Contains(t, history, "    app/a:\n    @@ -0,0 +1,5 @@\n    +1\n")
	require.Contains(t, history, "    app/a:\n"+forth+"    app/b = new\n")
	back := m.OK(printed(t, done, "To undo it") + " --values")
	require.Contains(t, back, context+"    -\tnew\\x1b\n    +\told\n")
	require.Contains(t, back, "    now:   new\n    after: old\n")

	m.Put(0, "same", "1\n2\n")
	m.Put(0, "same", "1\n2\n")
	require.Contains(t, m.OK("history same --values"), `    same = 1\n2\n`)
}

// otherWriters are the changes that must stop an apply of k00000 to k00199 with --prune, over the
// keys k00100 to k00299 of which the first has the same value.
var otherWriters = map[string]client.Op{
	"puts a new key":         client.OpPut("app/other", "1"),
	"puts a key to create":   client.OpPut("app/k00050", "1"),
	"puts a key to change":   client.OpPut("app/k00150", "1"),
	"puts a key to delete":   client.OpPut("app/k00250", "1"),
	"puts an equal key":      client.OpPut("app/k00100", "1"),
	"deletes one to change":  client.OpDelete("app/k00150"),
	"deletes one to delete":  client.OpDelete("app/k00299"),
	"deletes an equal key":   client.OpDelete("app/k00100"),
	"deletes the whole tree": client.OpDelete("app/", client.WithPrefix()),
}

func TestAnotherWriterStopsTheWholeChange(t *testing.T) {
	m := clitest.Start(t, commands)
	reset := "apply " + settingsFile(t, 100, 300, "old") + " app --expand --prune --yes"
	apply := "apply " + settingsFile(t, 0, 200, "new") + " app --expand --prune"
	for name, op := range otherWriters {
		for _, duringRun := range []bool{false, true} {
			m.OK(reset)
			m.Put(0, "app/k00100", "new")
			line, revision := printed(t, m.OK(apply), "To do it"), revisionOf(m)
			interfere := func(output string) {
				if strings.Contains(output, "to create") { // the summary follows the read
					_, err := m.Do(t.Context(), op)
					require.NoError(t, err)
				}
			}
			want := "has changed since the preview"
			if duringRun {
				line, want = apply+" --yes", "somebody has changed the prefix meanwhile"
				m.Tap = clitest.OnOutput(interfere)
			} else {
				interfere("to create")
			}
			_, stderr := m.Run(1, "", line)
			m.Tap = nil
			require.Contains(t, stderr, want, name)
			require.Contains(t, stderr, "nothing was written", name)
			require.Equal(t, revision+1, revisionOf(m), name)
			require.Contains(t, m.OK(printed(t, stderr, "For a new preview")), "To do it")
		}
	}
}

func TestThePinCoversWhatThePreviewHasShown(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "app/extra", "1")
	dir := folderOf(t, map[string]string{"a": "1"})
	save := func(name string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("2"), 0o600))
	}
	refused := func(line string) {
		_, stderr := m.Run(1, "", line)
		require.Contains(t, stderr, "the files or the flags have changed")
	}
	ofKeys := printed(t, m.OK("apply "+dir+" app"), "To do it")
	ofValues := printed(t, m.OK("apply "+dir+" app --values"), "To do it")
	refused(ofKeys + " --prune")
	save("a")
	refused(ofValues)
	require.Equal(t, ofKeys, printed(t, m.OK("apply "+dir+" app"), "To do it"),
		"the ID must tell nothing about a value")
	save("b")
	refused(ofKeys)
	m.Run(128, "", "apply "+dir+" app --yes --previewed ''")
	require.Equal(t, map[string]string{"app/extra": "1"}, m.All())
}

func TestKeysWithALease(t *testing.T) {
	m := clitest.Start(t, commands)
	lease := m.NewLease()
	m.Put(lease, "app/owned", "1")
	_, stderr := m.Run(1, "", "apply "+folderOf(t, map[string]string{"a": "1", "owned": "1"})+
		" app --yes")
	require.Contains(t, stderr, `the key "app/owned" has a lease`)
	require.Equal(t, map[string]string{"app/owned": "1"}, m.All())

	// Neither the programs below the prefix nor a compaction stop the printed command.
	line := printed(t, m.OK("apply "+folderOf(t, map[string]string{"a": "1"})+" app --prune"),
		"To do it")
	m.Put(lease, "app/second", "1")
	m.CompactAll()
	m.Tap = clitest.OnOutput(func(string) { m.Put(lease, "app/owned", "2") })
	m.OK(line)
	require.Equal(t, map[string]string{"app/a": "1", "app/owned": "2", "app/second": "1"}, m.All())
}

func TestOnlySettingsAreWrittenOrDeleted(t *testing.T) {
	m := clitest.Start(t, commands)
	const task = "mails/1800000000000000000"
	others := map[string]string{task: "mail", "mails.failed/1800000000000000001": "mail",
		"mails.taken/attempts/1800000000000000000": "1", "web/10.0.0.1:80/drained": "",
		"web/10.0.0.1:80": `{"Addr":"10.0.0.1:80"}`, "job.last-run": `{"holder":"app/job/1"}`}
	want := map[string]string{"app/a": "1"}
	for key, value := range others {
		m.Put(0, "app/"+key, value)
		want["app/"+key] = value
	}
	m.Put(0, "app/old", "1")
	preview := m.OK("apply " + folderOf(t, map[string]string{"a": "1"}) + " app --prune")
	require.Contains(t, preview, "Left alone: 6 keys of queues, jobs or services.")

	// A producer does not stop the printed command.
	m.Put(0, "app/mails/1800000000000000002", "mail")
	want["app/mails/1800000000000000002"] = "mail"
	m.OK(printed(t, preview, "To do it"))
	require.Equal(t, want, m.All())

	for _, key := range []string{task, "job.last-run", "mails/1800000000000000003"} {
		_, stderr := m.Run(1, "", "apply "+folderOf(t, map[string]string{key: "x"})+" app --yes")
		require.Contains(t, stderr, "which is no setting")
	}
	require.Equal(t, want, m.All())
}

func TestAPossibleSecretNeedsAPreview(t *testing.T) {
	m := clitest.Start(t, commands)
	const pem = "-----BEGIN EC PRIVATE KEY-----"
	for i, c := range []struct{ file, content, want string }{
		{".env", "A=1", ".env is hidden"},
		{".env.local", "A=1", ".env.local is hidden"},
		{"db/.a.yaml.swp", "1", ".swp is hidden"},
		{".aws/credentials", "1", "credentials is hidden"},
		{"id", pem, "id has a private key"},
		{"tls.yaml", "key: '" + pem + "'", "tls.yaml has a private key"},
		{"store.P12", "\x30\x82", "store.P12 has the ending of a private key"},
	} {
		dir, before := folderOf(t, map[string]string{"a": "1", c.file: c.content}), m.All()
		apply := fmt.Sprint("apply ", dir, " app", i, " --expand")
		require.Contains(t, m.OK(apply), c.want)
		_, stderr := m.Run(1, "", apply+" --yes")
		require.Contains(t, stderr, c.want)
		require.Equal(t, before, m.All())
		m.OK(printed(t, stderr, "To do it"))

		changed := strings.NewReplacer("1", "2", "EC", "RSA", "\x82", "\x83").Replace(c.content)
		require.NoError(t, os.WriteFile(filepath.Join(dir, c.file), []byte(changed), 0o600))
		require.Contains(t, m.OK(apply+" --yes"), "Done: 1 key", "a stored secret may change")
	}

	dir := folderOf(t, map[string]string{".env": "A=1", "plain/.gitkeep": "", "plain/a": "1",
		"pem/a": pem, ".secrets/a": "2", "link": "-> .secrets", "inner/a": "-> .b",
		"inner/.b": "2"})
	m.OK("apply " + dir + "/.env named --expand --yes")
	m.OK("apply " + dir + "/plain old --yes")
	m.Put(0, "old/.b", "2")
	for _, folder := range []string{"pem", "link", "inner"} {
		_, stderr := m.Run(1, "", "apply "+dir+"/"+folder+" old --yes")
		require.Contains(t, stderr, "a possible secret needs a preview", folder)
	}
	require.Equal(t, "1", m.All()["old/a"])
}

func TestPruneRefusesWhatLooksLikeAnAccident(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "app/old", "1")
	for _, files := range []map[string]string{{}, {".git/HEAD": "1"}, {".gitkeep": ""},
		{"a.yaml": "# nothing\n"}} {
		_, stderr := m.Run(1, "", "apply "+folderOf(t, files)+" app --expand --prune --yes")
		require.Contains(t, stderr, "Check the path")
	}
	_, stderr := m.Run(1, "", "apply "+folderOf(t, map[string]string{"a": "1"})+" '' --prune --yes")
	require.Equal(t, map[string]string{"app/old": "1"}, m.All())
	m.OK(printed(t, stderr, "To do it"))
	require.Equal(t, map[string]string{"a": "1"}, m.All())
}

func TestPruneDoubtsAnEmptyPartOfTheSource(t *testing.T) {
	m := clitest.Start(t, commands)
	for empty, key := range map[string]string{"db.yaml": "app/db/a/b", "sub/.git": "app/sub/a",
		".env": "app/A"} {
		apply := "apply " + folderOf(t, map[string]string{"a": "1", empty: "\n"}) +
			" app --expand --prune --yes"
		m.Put(0, "app/db2/a", "1", "app/z/a", "1")
		m.OK(apply) // the deletions are elsewhere
		m.Put(0, key, "1")
		_, stderr := m.Run(1, "", apply)
		require.Contains(t, stderr, strings.TrimSuffix(empty, "/.git")+" is empty")
		require.Equal(t, map[string]string{"app/a": "1", key: "1"}, m.All())
		m.OK(printed(t, stderr, "To do it"))
		require.Equal(t, map[string]string{"app/a": "1"}, m.All())
	}
}

func TestAChangeOfOnlyWhiteSpaceIsWritten(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "app/a", "1\n", "app/b", "1")
	m.OK("apply " + folderOf(t, map[string]string{"a": "1", "b": " 1"}) + " app --yes")
	require.Equal(t, map[string]string{"app/a": "1", "app/b": " 1"}, m.All())
}

func TestLargeChanges(t *testing.T) {
	m := clitest.Start(t, commands) // it takes 50 operations and 300 kB
	require.Contains(t, m.OK("apply "+settingsFile(t, 0, 4096, "1")+" app --expand --yes"),
		"Done: 4,096 keys in revision 2.")
	before := m.All()

	apply := "apply " + settingsFile(t, 2000, 6000, strings.Repeat("x", 500)) + " app --expand --prune"
	_, stderr := m.Run(1, "", apply+" --yes")
	require.Contains(t, stderr, "the change has 6,000 writes and 2.3 MB, and does not fit")
	_, stderr = m.Run(1, "", "apply "+folderOf(t, map[string]string{"a": "1",
		"b": strings.Repeat("x", 400_000)})+" app --parts --yes")
	require.Contains(t, stderr, `the value of "app/b" has 400 kB`)
	require.Equal(t, before, m.All())

	done := m.OK(printed(t, m.OK(apply), "To do it"))
	require.Contains(t, done, "Done: 6,000 keys in revisions 3-")
	m.OK(apply + " --exit-code")
	m.OK(printed(t, done, "To undo it") + " --yes")
	require.Equal(t, before, m.All())
}

func TestASmallChangeOfALargePrefixIsOneRevision(t *testing.T) {
	m := clitest.Start(t, commands)
	m.OK("apply " + settingsFile(t, 0, 20_000, "1") + " app --expand --parts --yes")
	require.Contains(t, m.OK("apply "+settingsFile(t, 0, 20_001, "1")+" app --expand --yes"),
		"Done: 1 key in revision ")
}

func TestAQuotaRefusesTheWholeChange(t *testing.T) {
	m := clitest.Start(t, commands)
	m.OK("limit set --prefix app/ --max-keys 3000")
	_, stderr := m.Run(1, "", "apply "+settingsFile(t, 0, 4000, "1")+" app --expand --yes")
	require.Contains(t, stderr, "nothing was written")
	require.Empty(t, m.All())

	// Parts that stop half-way can be taken back.
	_, stderr = m.Run(1, "", "apply "+settingsFile(t, 0, 4000, strings.Repeat("x", 200))+
		" app --expand --parts --yes")
	require.Contains(t, stderr, fmt.Sprintf("Stopped after %d of 4,000 writes", len(m.All())))
	m.OK(printed(t, stderr, "This shows what is missing"))
	m.OK(printed(t, stderr, "To undo it") + " --yes")
	require.Empty(t, m.All())

	// A renamed key is never missing, so they have deleted nothing.
	m.Put(0, "app/a", "1")
	m.Run(1, "", "apply "+settingsFile(t, 0, 4000, strings.Repeat("x", 200))+
		" app --expand --prune --parts --yes")
	require.Contains(t, m.All(), "app/k00000")
	require.Equal(t, "1", m.All()["app/a"])
}

// randomFolder returns files whose names and contents are as odd as a folder allows.
func randomFolder(random *rand.Rand) map[string]string {
	names := []string{"a", "a.b", "a b", "a-", "b", "-x", ".hidden", "..x", "配置", "ж", "$HOME",
		"x.env", ".gitignore", "%41", "'"}
	contents := []string{"", "\n", "a\r\nb\r\n", "\ufeffa", "\x00\xff", "你好", " a ", "=", "x"}
	files, folders := map[string]string{"always": "1"}, map[string]bool{}
	for range random.IntN(20) {
		name := names[random.IntN(len(names))]
		var above []string
		for range random.IntN(4) {
			above = append(above, name)
			name = path.Join(name, names[random.IntN(len(names))])
		}
		free := !folders[name]
		for _, dir := range above {
			_, isFile := files[dir]
			free = free && !isFile
		}
		if !free {
			continue
		}
		for _, dir := range above {
			folders[dir] = true
		}
		files[name] = strings.Repeat(contents[random.IntN(len(contents))], 1+random.IntN(3))
	}
	return files
}

func filesIn(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	root := os.DirFS(dir)
	require.NoError(t, fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasPrefix(name, render.OwnFiles) {
			return err
		}
		content, err := fs.ReadFile(root, name)
		files[name] = string(content)
		return err
	}))
	return files
}

// Each folder follows the last one in the same prefix and the same target, so files also become
// folders, and folders files.
func TestApplyAndRenderGiveBackEachFolder(t *testing.T) {
	m := clitest.Start(t, commands)
	random, target := rand.New(rand.NewPCG(1, 2)), t.TempDir()
	for round := range 40 {
		files, before := randomFolder(random), m.All()
		apply := "apply " + folderOf(t, files) + " app --prune"
		write := func() string { // the folder may have hidden files
			preview := m.OK(apply)
			if !strings.Contains(preview, "To do it") {
				return preview
			}
			return m.OK(printed(t, preview, "To do it"))
		}
		if done := write(); round%4 == 3 && !maps.Equal(before, m.All()) {
			m.OK(printed(t, done, "To undo it") + " --yes")
			require.Equal(t, before, m.All())
			write()
		}
		m.OK("render app " + target)
		require.Equal(t, files, filesIn(t, target))
		m.OK("apply " + target + " app --prune --exit-code")
	}
}
