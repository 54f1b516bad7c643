//go:build e2e && unix

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var oneKey = map[string]string{"k": "v"}

// archiveOfOneKey returns an archive with oneKey, and the member that writes it.
func archiveOfOneKey(t *testing.T, flags ...string) (*archived, *process.Member) {
	t.Parallel()
	a := newArchive(t, t.TempDir())
	m := process.StartSingle(t, a.memberFlags(flags...)...)
	a.await(1, 1)
	a.await(mustPut(t, m.Connect(), "k", "v"), 1)
	return a, m
}

func (a *archived) words() string { return " " + strings.Join(a.flags, " ") }

func (a *archived) settings(m *process.Member, initial string) map[string]string {
	return map[string]string{"name": m.Name, "data-dir": m.Dir, "initial-cluster": initial,
		"initial-advertise-peer-urls": m.PeerURL(), "listen-peer-urls": m.PeerURL(),
		"advertise-client-urls": m.URL(), "listen-client-urls": m.URL(),
		"heartbeat-interval": "30", "election-timeout": "300",
		"archive": a.URL, "archive-key-file": a.key, "archive-every": "100ms"}
}

func settingsFile(t *testing.T, settings map[string]string) string {
	var text []byte
	for name, value := range settings {
		text = fmt.Appendf(text, "%s: %s\n", name, value)
	}
	file := filepath.Join(t.TempDir(), "member.yaml")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	return file
}

const startLine = "^(env .*)?cairn"

func TestArchivePrintsCommandsForFiles(t *testing.T) {
	a, old := archiveOfOneKey(t)
	old.Stop()
	shell, g := newTerminal(t), unstarted(t)
	restore := "cairn restore --at latest --initial-cluster-token restored"
	for _, m := range g.Members {
		out := shell.run(restore + " --config-file " + settingsFile(t, a.settings(m, g.Initial())))
		restore = printed(t, out, "cairn restore")
		shell.launch(m, printed(t, out, startLine))
	}
	for _, m := range g.Members {
		m.Await()
		requireContents(t, m, oneKey)
	}

	m := process.NewMember(t, "copy")
	settings := a.settings(m, "copy="+m.PeerURL())
	out := shell.run("cairn restore --at rev:2 --bump-revision 0 --data-dir 'new disk' " +
		"--config-file " + settingsFile(t, settings))
	require.NotRegexp(t, "(?m)"+startLine, out, "the file would start an empty cluster")
	for _, line := range regexp.MustCompile(`\n  (\S+): (.*)`).FindAllStringSubmatch(out, -1) {
		settings[line[1]] = line[2]
	}
	shell.launch(m, "cairn --config-file "+settingsFile(t, settings))
	m.Await()
	requireContents(t, m, oneKey)
	require.NotContains(t, page(t, m.URL()+"/metrics"), "cairn_archive")
}

func TestArchivePrintsCommandsForVariables(t *testing.T) {
	a, _ := archiveOfOneKey(t)
	for _, flags := range []string{" --bump-revision 0", ""} {
		m := process.NewMember(t, "m")
		var env []string
		for name, value := range a.settings(m, "m="+m.PeerURL()) {
			env = append(env, "ETCD_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))+"="+value)
		}
		shell := newTerminal(t, env...)
		shell.launch(m, printed(t, shell.run("cairn restore --at rev:2"+flags), startLine))
		m.Await()
		requireContents(t, m, oneKey)
		require.DirExists(t, m.Dir)
		require.Equal(t, flags == "",
			strings.Contains(page(t, m.URL()+"/metrics"), "cairn_archive"))
	}
}

func TestArchivePrintsUndosOfJustTheKeysMeant(t *testing.T) {
	a, m := archiveOfOneKey(t)
	shell, c, flags := newTerminal(t), m.Connect(), a.words()+" --endpoints "+m.URL()
	want := map[string]string{"k": "v"}
	for _, key := range []string{"user/1", "svc/a@b 'c'", "-x", "\x1b[2J\xff\n1"} {
		mustPut(t, c, key, "v")
		mustPut(t, c, key+"0", "v")
		run(t, "del", "--prefix", "--endpoints", m.URL(), "--", key)
		out := run(t, append(strings.Fields("history"+flags+" --"), key)...)
		require.NotContains(t, out, "\x1b")
		shell.run(strings.Replace(printed(t, out, "cairn undo"), "undo", "undo --yes", 1))
		want[key] = "v"
		requireContents(t, m, want)
	}
	require.Contains(t, shell.run("cairn history k"+a.words()), "Later changes are not listed")

	_, revision := contents(t, m)
	at := a.await(revision, 1)[0].To.Time.Format(time.RFC3339Nano)
	shell.run("cairn del user/1 --endpoints " + m.URL())
	mustPut(t, c, "user/new", "v")
	undo := printed(t, shell.run("cairn undo user/ --created --at "+at+flags), "cairn undo")
	require.Contains(t, undo, fmt.Sprint("--at rev:", revision, " "))
	for range 2 {
		shell.run(undo)
		requireContents(t, m, want)
	}
}

func TestArchiveRevisionKeepsUsersAndV2Keys(t *testing.T) {
	a, old := archiveOfOneKey(t, "--bcrypt-cost=4", "--archive-every=1s")
	v2(t, "PUT", old.URL()+"/v2/keys/old", "value=of-v2")
	shell, m := newTerminal(t), process.NewMember(t, "m")
	for _, line := range []string{"user add root:r", "auth enable", "del k --user root:r"} {
		shell.run("cairn ctl " + line + " --endpoints " + old.URL())
	}
	old.Stop()
	a.run(append([]string{"restore", "--at", "rev:2"}, identity(m)...)...)
	m.Start()
	require.Contains(t, refused(t, "get", "k", "--endpoints", m.URL()), "user name is empty")
	shell.run("cairn ctl auth disable --user root:r --endpoints " + m.URL())
	requireContents(t, m, oneKey)
	require.Contains(t, page(t, m.URL()+"/v2/keys/old"), "of-v2")
}

func TestArchiveStatusShowsHolesAgeAndKeys(t *testing.T) {
	a, m := archiveOfOneKey(t)
	shell, status := newTerminal(t), "cairn archive status"+a.words()
	m.Stop()
	for _, line := range []string{status, "cairn archive verify" + a.words()} {
		shell.run(line + " --max-age 1h")
		require.Contains(t, shell.exits(1, line+" --max-age 1ms"), "more than 1ms ago")
	}

	// A pipe in the place of a part holds the download up.
	part := a.URLOf(a.await(1, 1)[0].Bases[0].Name) + "/part-000000"
	require.NoError(t, os.Remove(part))
	require.NoError(t, syscall.Mkfifo(part, 0o600))
	verify := process.NewMember(t, "verify")
	shell.launch(verify, "env --default-signal=HUP cairn archive verify"+a.words())
	hasFiles := func() bool {
		files, _ := filepath.Glob(shell.dir + "/cairn-archive-*")
		return len(files) > 0
	}
	testtime.Until(t, "temporary files", hasFiles)
	verify.Signal(syscall.SIGHUP)
	verify.AwaitEnd()
	require.False(t, hasFiles())

	require.NoError(t, os.Remove(part))
	require.Contains(t, shell.exits(1, "cairn archive promote"+a.words()), "will not finish")
	base := printed(t, shell.exits(1, status), "cairn archive base")
	shell.run("cairn archive key next.key")
	shell.run("cat next.key " + a.key + " >both.key")
	shell.run("cp both.key " + a.key)
	m.Start()
	require.Contains(t, shell.run(base), "The new base has")
	require.Regexp(t, "Hole: .*part-000000.*\nKeep all keys for the times", shell.run(status))
	shell.run("cairn restore --at latest --data-dir new --archive-key-file next.key " + a.URL)
}

func TestArchiveDoctorComparesTheMembers(t *testing.T) {
	t.Parallel()
	a, other := newArchive(t, t.TempDir()), newArchive(t, t.TempDir())
	flags := a.memberFlags("--archive-every=20ms")
	g := process.NewGroup(t, 1, flags...)

	// A learner never leads, so it cannot write to its wrong archive.
	m := process.NewMember(t, "b", flags...)
	_, err := g.Connect().MemberAddAsLearner(testtime.Context(t), []string{m.PeerURL()})
	require.NoError(t, err)
	m.Start("--initial-cluster-state", "existing", "--initial-cluster", g.Initial(m))
	a.await(1, 1)

	for flag, finding := range map[string]string{
		"--archive=" + other.URL:          "has no timeline of this cluster",
		"--archive-key-file=" + other.key: "has other keys for the archive",
	} {
		m.Kill()
		m.Start(flag)
		awaitFinding(t, m, finding)
		m.Out.Await(t, "cannot read the archive")
	}
	m.Kill()
	m.Start()
	testtime.Until(t, "the advice to help", func() bool {
		out, _ := a.try("doctor", "-w", "json", "--endpoints", m.URL())
		return strings.Contains(page(t, m.URL()+"/cairn/report"), "timelines") &&
			!strings.Contains(out, `"archive-`)
	})
}

func TestArchiveStandbyKeepsItsCopy(t *testing.T) {
	t.Parallel()
	a, shell, m := newArchive(t, t.TempDir()), newTerminal(t), process.NewMember(t, "m")
	restore := "cairn restore " + strings.Join(identity(m), " ") + a.words()
	follow := restore + " --follow --standby-listen " + m.Client
	health := func(code int, text string) {
		testtime.Until(t, text, func() bool {
			got, body := v2(t, "GET", m.URL()+"/health", "")
			return got == code && strings.Contains(body, text)
		})
	}
	shell.launch(m, follow)
	m.Out.Await(t, "there is no archive")
	health(503, "no data yet")
	old := process.StartSingle(t, a.memberFlags()...)
	mustPut(t, old.Connect(), "k", "v")
	testtime.Until(t, "the write", func() bool {
		return strings.Contains(page(t, m.URL()+"/metrics"), "cairn_standby_revision 2\n")
	})
	health(200, "true")
	old.Stop()

	m.Kill()
	timeline := a.URLOf(a.await(1, 1)[0].Name)
	require.Contains(t, shell.exits(1, restore+" --at latest"), "has the copy of a standby")
	require.Contains(t, shell.exits(1, "cairn verify --data-dir "+m.Dir), "again, with --finish")
	require.Contains(t, m.Refusal(), "again, with --finish")
	require.NoError(t, os.RemoveAll(timeline+"/base"))
	log, err := os.ReadDir(timeline + "/log/000000")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(fmt.Sprintf("%s/log/000000/%09d", timeline, len(log)),
		nil, 0o600))
	shell.launch(m, follow)
	m.Out.Await(t, "run it again with --finish")
	health(503, "damaged")
	m.Signal(syscall.SIGTERM)
	m.AwaitEnd()

	// The store is lost, and the first attempt cannot write its log.
	require.NoError(t, os.RemoveAll(a.URL))
	require.Contains(t, shell.exits(1, follow+" --finish --wal-dir "+a.key+"/wal"), "may be missing")
	require.FileExists(t, a.key, "the failed restore has taken it for its own directory")
	require.Contains(t, shell.run(follow+" --finish"), "The first start raises the revision")
	require.NoFileExists(t, m.Dir+"/member/standby.json")
	m.Start()
	requireContents(t, m, oneKey)
}

// The last member comes when the other two have a timeline of their own. The chart does that.
func TestArchiveLateMemberJoins(t *testing.T) {
	for _, how := range []string{"--follow", "--at latest --bump-revision 1000000000"} {
		t.Run(how, func(t *testing.T) {
			a, old := archiveOfOneKey(t)
			old.Stop()
			shell, g := newTerminal(t), unstarted(t)
			if how == "--follow" {
				a.run("archive", "promote", "--force")
			}
			for i, m := range g.Members {
				if i == 2 {
					a.await(1e9, 1)
				}
				file := settingsFile(t, a.settings(m, g.Initial()))
				if i == 2 && how == "--follow" { // an attempt that fails late changes no result
					shell.exits(1, "cairn restore --follow --config-file "+file+" --wal-dir "+
						a.key+"/wal")
				}
				out := shell.run("cairn restore " + how + " --config-file " + file)
				shell.launch(m, printed(t, out, startLine))
			}
			g.Members[2].Await()
			requireContents(t, g.Members[2], oneKey)

			first := a.await(mustPut(t, g.Connect(), "k", "2"), 1)
			first = slices.DeleteFunc(first, func(t *archive.Timeline) bool {
				return t.To.Revision > 2
			})
			require.Contains(t, shell.exits(1, fmt.Sprint("cairn restore ", a.URLOf(first[0].Name),
				" ", how, " --data-dir again --config-file ",
				settingsFile(t, a.settings(g.Members[0], g.Initial())))), "would repeat revisions")
		})
	}
}

func TestArchiveStandbyFollowsARestore(t *testing.T) {
	a, old := archiveOfOneKey(t, "--archive-every=20ms")
	shell, m, next := newTerminal(t), process.NewMember(t, "m"), process.NewMember(t, "next")
	shell.launch(m, "cairn restore --follow "+strings.Join(identity(m), " ")+a.words())
	m.Out.Await(t, "following")
	old.Kill()
	next.Peer = old.Peer
	a.run(append([]string{"restore", "--at", "latest"}, identity(next)...)...)
	next.Start(a.memberFlags()...)
	m.Out.Await(t, "beginning again")
	mustPut(t, next.Connect(), "k", "new")
	next.Stop()
	a.run("archive", "promote", "--force")
	m.AwaitEnd()
	m.Start()
	requireContents(t, m, map[string]string{"k": "new"})
}
