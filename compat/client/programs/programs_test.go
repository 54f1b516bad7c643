package programs

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"

	ours "github.com/cairn-kv/cairn/compat/client/programs/cairn"
	theirs "github.com/cairn-kv/cairn/compat/client/programs/etcd"
	"github.com/cairn-kv/cairn/compat/process"
)

const limit = time.Minute

func TestTheCopiesDifferOnlyInTheImports(t *testing.T) {
	files, err := filepath.Glob("etcd/*.go")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, name := range files {
		a, b := lines(t, name), lines(t, "cairn/"+filepath.Base(name))
		require.Equal(t, a, b, "run go generate in compat/client/programs/etcd")
	}
}

// lines returns a file without imports of clients, comments of generators and empty lines.
func lines(t *testing.T, name string) []string {
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool {
		return line == "" || strings.Contains(line, "cairn/client") ||
			strings.Contains(line, "etcd/client/v3") || strings.HasPrefix(line, "//go:generate") ||
			strings.HasPrefix(line, "// Code generated")
	})
}

// Each program sees the same with both clients.
func TestPrograms(t *testing.T) {
	compare(t, func(t *testing.T) string { return cairntest.New(t).Endpoint() })
}

// The servers of etcd are servers for both clients, too.
func TestProgramsOnEtcd(t *testing.T) {
	bin := t.TempDir()
	program, _, err := process.Build(bin)
	require.NoError(t, err)
	compare(t, func(t *testing.T) string {
		s, err := process.New(program, t.TempDir())
		require.NoError(t, err)
		s.Args = []string{"--advertise-client-urls", "http://" + s.Addr} // for Client.Sync
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		require.NoError(t, s.Start(ctx))
		t.Cleanup(func() { _ = s.Kill() })
		require.NoError(t, s.WaitStorageVersion(ctx))
		return s.Addr
	})
}

func compare(t *testing.T, start func(t *testing.T) (endpoint string)) {
	for name := range theirs.All {
		t.Run(name, func(t *testing.T) {
			var a, b bytes.Buffer
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			errA := theirs.All[name](ctx, start(t), &a)
			errB := ours.All[name](ctx, start(t), &b)
			require.NoError(t, errA, "etcd's client")
			require.NoError(t, errB, "cairn's client\n%s", b.String())
			require.Equal(t, a.String(), b.String())
			if testing.Verbose() {
				t.Log(b.String())
			}
		})
	}
}
