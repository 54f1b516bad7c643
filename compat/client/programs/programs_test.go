package programs

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"

	theirs "github.com/cairn-kv/cairn/compat/client/programs/etcd"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// mainFile runs the program that its arguments name.
const mainFile = `package main

import ("context"; "log"; "os")

func main() {
	if err := All[os.Args[1]](context.Background(), os.Args[2], os.Stdout); err != nil {
		log.Fatal(err)
	}
}`

// buildWithOurClient returns a command that has all programs, with the import paths of cairn.
func buildWithOurClient(t *testing.T) string {
	files, err := filepath.Glob("etcd/*.go")
	require.NoError(t, err)
	dir := t.TempDir()
	program := filepath.Join(dir, "programs")
	args := []string{"build", "-o", program}
	add := func(name, text string) {
		args = append(args, filepath.Join(dir, name))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	add("main.go", mainFile)
	change := strings.NewReplacer("package programs", "package main",
		`"go.etcd.io/etcd/client/v3`, `"github.com/cairn-kv/cairn/client`)
	for _, name := range files {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		add(filepath.Base(name), change.Replace(string(text)))
	}
	out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// Each program sees the same with both clients.
func TestPrograms(t *testing.T) {
	ours := buildWithOurClient(t)
	t.Run("cairn", func(t *testing.T) {
		compare(t, ours, func(t *testing.T) string { return cairntest.New(t).Endpoint() })
	})
	t.Run("etcd", func(t *testing.T) { compareOnEtcd(t, ours) })
}

// The servers of etcd are servers for both clients, too.
func compareOnEtcd(t *testing.T, ours string) {
	program, _, err := process.Build()
	require.NoError(t, err)
	compare(t, ours, func(t *testing.T) string {
		s, err := process.New(program, t.TempDir())
		require.NoError(t, err)
		s.Args = []string{"--advertise-client-urls", "http://" + s.Addr} // for Client.Sync
		ctx := testtime.Context(t)
		require.NoError(t, s.Start(ctx))
		t.Cleanup(func() { _ = s.Kill() })
		require.NoError(t, s.WaitStorageVersion(ctx))
		return s.Addr
	})
}

func compare(t *testing.T, ours string, start func(t *testing.T) (endpoint string)) {
	for name := range theirs.All {
		t.Run(name, func(t *testing.T) {
			var a, b bytes.Buffer
			ctx := testtime.Context(t)
			errA := theirs.All[name](ctx, start(t), &a)
			cmd := exec.CommandContext(ctx, ours, name, start(t))
			cmd.Stdout, cmd.Stderr = &b, t.Output()
			errB := cmd.Run()
			require.NoError(t, errA, "etcd's client")
			require.NoError(t, errB, "cairn's client\n%s", b.String())
			require.Equal(t, a.String(), b.String())
			if testing.Verbose() {
				t.Log(b.String())
			}
		})
	}
}
