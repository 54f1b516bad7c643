package cairnctl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

// tenant is a name of 19 digits. As the time of a task, it would be from 2005.
const tenant = "1123456789012345678"

// rendered returns the files that "render" makes of a prefix.
func rendered(m *clitest.Member, prefix string, flags ...string) (paths []string) {
	dir := filepath.Join(m.T.TempDir(), "out")
	m.OK(strings.Join(append([]string{"render", prefix, dir}, flags...), " "))
	require.NoError(m.T, filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() && !strings.HasPrefix(e.Name(), ".") {
			paths = append(paths, filepath.ToSlash(path[len(dir)+1:]))
		}
		return err
	}))
	return paths
}

func TestANameOf19DigitsIsASettingOutsideOfAQueue(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	before := m.Put(0, "bot/guilds/"+tenant, "premium", "bot/pay.failed/"+tenant, "twice")
	require.NoError(t, queue.Queue{Client: m.Client, Name: "bot/mails"}.Add(t.Context(), "mail"))
	m.Put(0, "bot/mails.failed/"+tenant, "mail", "bot/mails/sender", "shop")

	require.Equal(t, []string{"guilds/" + tenant, "mails/sender", "pay.failed/" + tenant},
		rendered(m, "bot/"))
	require.Equal(t, []string{tenant}, rendered(m, "bot/guilds/"))
	require.Equal(t, []string{"sender"}, rendered(m, "bot/mails/"))
	doctor, out, _ := clitest.Program(t, AddCommands, "", "--endpoints", m.Endpoints()[0],
		"--command-timeout", testtime.Patience.String(), "--dial-timeout",
		testtime.Patience.String())
	doctor.Short = []string{"doctor"}
	doctor.Run() // its code depends on the disk of a busy machine
	findings := out.String()
	require.Contains(t, findings, "queue bot/mails")
	require.NotRegexp(t, "guilds|bot/pay", findings)

	m.Put(0, "bot/guilds/"+tenant, "wrong")
	m.OK("undo bot/ --at " + before + " --changed --yes")
	require.Equal(t, "premium", m.All()["bot/guilds/"+tenant])

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, tenant), []byte("free"), 0o600))
	m.OK("apply " + dir + " bot/guilds --yes")
	require.Equal(t, "free", m.All()["bot/guilds/"+tenant])
	_, refusal := m.Run(1, "", "apply "+dir+" bot/mails --yes")
	require.Contains(t, refusal, "which is no setting")
}

func TestADoubtLeavesNoKeyOut(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	m.Put(0, "guilds/"+tenant, "premium")
	m.AllowOnly("read guilds/ --prefix")
	require.Equal(t, []string{tenant}, rendered(m, "guilds/", "--user", "ann:a"))
}

func TestBeforeTheFirstWorkerADeletionNeedsAPreview(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	dir, key := t.TempDir(), "shop/mails/"+tenant
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a"), []byte("1"), 0o600))
	before := m.Put(0, "shop/a", "1")
	for _, line := range []string{"apply " + dir + " shop --prune",
		"undo shop/ --at " + before + " --created"} {
		m.Put(0, key, "a task that has come over HTTP")
		m.Run(map[byte]int{'a': 1, 'u': 0}[line[0]], "", line+" --yes")
		require.Contains(t, m.All(), key, line)

		preview := m.OK(line)
		require.Contains(t, preview, key)
		_, printed, _ := strings.Cut(preview, "To do it: cairn ")
		printed, _, _ = strings.Cut(printed, "\n")
		m.OK(printed)
		require.NotContains(t, m.All(), key, line)
	}
}

// cairn 0.11.0 has written no mark.
func TestTheRecordsOfWorkersDeclareAQueue(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	for name, record := range map[string]string{"a": "a/q" + keylayout.CounterInfix + tenant,
		"b": "b/q" + keylayout.AsideFailureInfix + tenant, "c": keylayout.PauseKey("c/q")} {
		m.Put(0, name+"/q/"+tenant, "task", name+"/q.failed/"+tenant, "task", record, "1",
			name+"/q/limit", "3")
		require.Equal(t, []string{"q/limit"}, rendered(m, name+"/"))
		require.Equal(t, []string{"limit"}, rendered(m, name+"/q/"))
		require.Contains(t, m.OK("queue list"), name+"/q ")
	}
}

// Such a queue of cairn 0.11.0 has no key that declares it.
func TestAQueueWithOnlyWaitingTasksKeepsThem(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	dir, task := t.TempDir(), "shop/mails/"+tenant
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a"), []byte("2"), 0o600))
	before := m.Put(0, "shop/a", "1")
	m.Put(0, task, "mail")

	require.Contains(t, m.OK("apply "+dir+" shop --prune"), "Warning: "+task+" may be a task")
	m.Run(1, "", "apply "+dir+" shop --prune --yes")
	for _, line := range []string{"undo shop/ --yes", "undo shop/ --revisions 3 --yes"} {
		require.Contains(t, m.OK(line), "Left alone: "+task)
	}
	m.OK("apply " + dir + " shop --yes")
	m.OK("undo shop/ --at " + before + " --changed --created --yes")
	require.Equal(t, []string{"a", "mails/" + tenant}, rendered(m, "shop/"))
	require.Equal(t, map[string]string{"shop/a": "1", task: "mail"}, m.All())

	require.NoError(t, queue.Queue{Client: m.Client, Name: "shop/mails"}.Add(t.Context(), "next"))
	m.OK("apply " + dir + " shop --prune --yes")
	require.Equal(t, []string{"a"}, rendered(m, "shop/"))
	require.Equal(t, "mail", m.All()[task])
}

func TestRenderNamesAKeyThatItsFormLeavesOut(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	m.Put(0, "app/a", "1", "app/db:5432", `{"addr": "db:5432"}`, "app/eu:west/drained", "no")
	out := m.OK("render app/ " + t.TempDir())
	require.Contains(t, out, `the key "app/db:5432" is left out`)
	require.Contains(t, out, `the key "app/eu:west/drained" is left out`)
}
