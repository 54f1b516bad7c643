//go:build e2e

package client_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
)

// The program that tests servers with etcd's client/v2 also tests this client: it must see the
// same.
func TestTheProgramForEtcdsClient(t *testing.T) {
	text, err := os.ReadFile("../../e2e/clients/goclient2/main.go")
	require.NoError(t, err)
	program := string(text)
	for _, change := range []struct{ theirs, ours string }{
		{`"go.etcd.io/etcd/client/v2"`, `"github.com/cairn-kv/cairn/client/v2"`},
		{`[]string{"", "app"}`, `[]string{"app"}`}, // etcd's client adds an empty name
	} {
		require.Contains(t, program, change.theirs)
		program = strings.ReplaceAll(program, change.theirs, change.ours)
	}
	file := filepath.Join(t.TempDir(), "main.go")
	require.NoError(t, os.WriteFile(file, []byte(program), 0o600))

	cluster := cairntest.NewCluster(t, 3)
	var urls []string
	for _, s := range cluster.Members {
		urls = append(urls, "http://"+s.Endpoint())
	}
	run := exec.CommandContext(t.Context(), "go", "run", file, strings.Join(urls, ","))
	out, err := run.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, 7, strings.Count(string(out), "ok\n"), "%s", out)
}
