//go:build e2e && unix

package cluster

import (
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// lossScene has a member with users, and readers that may only read app/.
type lossScene struct {
	t *testing.T
	m *process.Member
}

func (s lossScene) root(line string) string {
	return run(s.t, strings.Fields("ctl --user root:r --endpoints "+s.m.URL()+" "+line)...)
}

func (s lossScene) addUsers() {
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add r", "user grant-role ann r", "role grant-permission r --prefix read app/",
		"auth enable"} {
		s.root(line)
	}
}

// replace stops the member, and gives it the data directory that a command makes.
func (s lossScene) replace(command func(flags ...string) string) {
	s.m.Kill()
	require.NoError(s.t, os.RemoveAll(s.m.Dir))
	command(append(identity(s.m), "--initial-cluster", s.m.Name+"="+s.m.PeerURL())...)
}

// A lossCause runs when the keys are as the cluster will have them again. Its result takes the
// later writes away.
type lossCause func(s lossScene) (lose func())

func byBackup(command ...string) lossCause {
	return func(s lossScene) func() {
		backup := filepath.Join(s.t.TempDir(), "backup.db")
		s.root("snapshot save " + backup)
		return func() {
			s.replace(func(flags ...string) string {
				return run(s.t, slices.Concat(command, []string{backup}, flags)...)
			})
		}
	}
}

func byArchive(standby bool) lossCause {
	return func(s lossScene) func() {
		a := newArchive(s.t, s.t.TempDir())
		s.m.Stop()
		s.m.Start(a.memberFlags()...)
		a.await(3, 1)
		s.m.Kill()
		s.m.Start() // the later writes do not reach the archive
		return func() {
			s.replace(func(flags ...string) string {
				if !standby {
					return a.run(append([]string{"restore", "--at", "latest"}, flags...)...)
				}
				a.run("archive", "promote", "--force")
				return a.run(append([]string{"restore", "--follow"}, flags...)...)
			})
		}
	}
}

func byOlderFiles(s lossScene) func() {
	old := filepath.Join(s.t.TempDir(), "old")
	s.m.Stop()
	require.NoError(s.t, os.CopyFS(old, os.DirFS(s.m.Dir)))
	s.m.Start()
	return func() {
		s.replace(func(...string) string { return "" })
		require.NoError(s.t, os.Rename(old, s.m.Dir))
		s.m.Flags = append(s.m.Flags, "--force-new-cluster")
	}
}

func byEmptying(s lossScene) func() {
	return func() {
		s.replace(func(...string) string { return "" })
		s.elsewhere(func() {
			s.addUsers()
			s.root("put app/a new")
		})
	}
}

// elsewhere runs the member where no reader finds it.
func (s lossScene) elsewhere(work func()) {
	address := s.m.Client
	s.m.Client = process.FreeAddr(s.t)
	s.m.Start()
	work()
	s.m.Stop()
	s.m.Client, s.m.Flags = address, s.m.Flags[:1]
}

func folderText(dir string) (text string) {
	for _, name := range []string{"a", "b", "c"} {
		content, _ := os.ReadFile(filepath.Join(dir, name))
		text += string(content) + ";"
	}
	return text
}

// followTable returns a function that gives what a Table has told.
func followTable(t *testing.T, endpoint string) func() map[string]string {
	c, err := client.New(client.Config{Endpoints: []string{endpoint}, Username: "ann",
		Password: "a", DialTimeout: testtime.Patience})
	require.NoError(t, err)
	var mu sync.Mutex
	var done sync.WaitGroup
	all := map[string]string{}
	ctx, cancel := context.WithCancel(t.Context())
	done.Go(func() {
		for change, err := range (client.Table[string]{Client: c, Prefix: "app/"}).Follow(ctx) {
			mu.Lock()
			all[change.Key] = change.Value
			if change.Value == "" {
				delete(all, change.Key)
			}
			mu.Unlock()
			if err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
	})
	t.Cleanup(func() {
		cancel()
		done.Wait()
		_ = c.Close()
	})
	return func() map[string]string {
		mu.Lock()
		defer mu.Unlock()
		return maps.Clone(all)
	}
}

func TestEachKindOfRestoreIsALossForReaders(t *testing.T) {
	t.Parallel()
	for name, cause := range map[string]lossCause{
		"restore": byBackup("restore"),
		"utl":     byBackup("utl", "snapshot", "restore"),
		"bump":    byBackup("utl", "snapshot", "restore", "--bump-revision=1000", "--mark-compacted"),
		"archive": byArchive(false),
		"standby": byArchive(true),
		"forced":  byOlderFiles,
		"emptied": byEmptying,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			loseKeys(lossScene{t, process.StartSingle(t, "--bcrypt-cost=4")}, cause,
				name == "emptied")
		})
	}
}

func loseKeys(s lossScene, cause lossCause, refilled bool) {
	t := s.t
	s.addUsers()
	s.root("put app/a old")
	s.root("put app/a old")
	lose := cause(s)
	s.root("put app/a new")
	s.root("put app/b b")
	s.root("put app/c c")

	render := func(dir, endpoint string) []string {
		return []string{"render", "app", dir, "--user", "ann:a", "--endpoints", endpoint}
	}
	once := t.TempDir()
	dirs, watchers, tables := []string{once}, []*process.Server{}, []func() map[string]string{}
	for _, endpoint := range []string{s.m.URL(),
		startProxy(t, "grpc-proxy", []*process.Member{s.m})} {
		dir := t.TempDir()
		w := process.Background(t, process.Binary, append(render(dir, endpoint), "--watch")...)
		dirs, watchers = append(dirs, dir), append(watchers, w)
		tables = append(tables, followTable(t, endpoint))
	}
	allShow := func(want string) {
		for _, dir := range dirs {
			testtime.Until(t, want, func() bool { return folderText(dir) == want })
		}
	}
	tablesHave := func(want map[string]string) {
		for _, table := range tables {
			testtime.Until(t, "the table", func() bool { return maps.Equal(table(), want) })
		}
	}
	run(t, render(once, s.m.URL())...)
	s.root("del app/c")
	s.root("compact 7")
	run(t, render(once, s.m.URL())...)
	allShow("new;b;;")
	tablesHave(map[string]string{"a": "new", "b": "b"})

	lose()
	s.elsewhere(func() {
		for range 8 { // the revision passes that of the readers
			s.root("put x x")
		}
	})
	s.m.Start()
	lost, a := `the cluster lacks "app/b", and shows no deletion. It`, "new"
	if !refilled {
		lost, a = lost+` has an older value of "app/a"`, "old"
	}
	refusal := refused(t, render(once, s.m.URL())...)
	require.Contains(t, refusal, lost)
	for _, w := range watchers {
		testtime.Until(t, "the error", func() bool { return strings.Contains(w.Printed(), lost) })
	}
	allShow("new;b;;")
	tablesHave(map[string]string{"a": a})

	_, line, _ := strings.Cut(refusal, "as they are: cairn ")
	cmd := exec.Command("sh", "-c", `"$0" `+line, process.Binary)
	cmd.Env = append(os.Environ(), "ETCDCTL_ENDPOINTS="+s.m.URL(), "ETCDCTL_USER=root:r")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	run(t, render(once, s.m.URL())...)
	allShow(a + ";;;")
}

func TestARecoveryLosesOnlyWhatTheSurvivorLacks(t *testing.T) {
	t.Parallel()
	g, dir := process.NewGroup(t, 3), t.TempDir()
	survivor, other := g.Members[0], g.Members[1]
	render := func(m *process.Member) []string {
		return []string{"render", "app", dir, "--endpoints", m.URL()}
	}
	mustPut(t, survivor.Connect(), "app/a", "a")
	mustPut(t, survivor.Connect(), "app/c", "c")
	survivor.Stop()
	testtime.Until(t, "a write without the survivor", func() bool {
		_, err := other.Connect().Put(testtime.Context(t), "app/b", "b")
		return err == nil
	})
	run(t, render(other)...)
	other.Kill()
	g.Members[2].Kill()

	survivor.Launch()
	testtime.Until(t, "the recovery", func() bool {
		return exec.Command(process.Binary,
			append([]string{"recover", "--yes"}, identity(survivor)...)...).Run() == nil
	})
	survivor.Await()
	run(t, "del", "app/c", "--endpoints", survivor.URL())
	require.Contains(t, refused(t, render(survivor)...), `the cluster lacks "app/b", and shows`)
	require.Equal(t, "a;b;c;", folderText(dir))
	mustPut(t, survivor.Connect(), "app/b", "B")
	run(t, render(survivor)...)
	require.Equal(t, "a;B;;", folderText(dir))
}
