package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
)

func TestEachLinkedModuleHasItsNotice(t *testing.T) {
	program := filepath.Join(t.TempDir(), "cairn")
	t.Chdir("../..")
	require.NoError(t, writeNotices(target{runtime.GOOS, runtime.GOARCH}, program))
	all, err := os.ReadFile(noticesBeside(program))
	require.NoError(t, err)
	for _, want := range []string{
		`== Go/LICENSE\s+Copyright .* The Go Authors`,
		`== github.com/cockroachdb/pebble.*/LICENSE\s+Copyright .* The LevelDB-Go Authors`,
		`== google.golang.org/grpc@.*/NOTICE.txt`,
		`== github.com/klauspost/compress@.*/xxhash/LICENSE.txt`,
		`== The libraries of the web console`,
	} {
		require.Regexp(t, want, string(all))
	}
}

func TestAModuleWithoutALicenceIsRefused(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"NOTICE", "license.go"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	}
	require.ErrorContains(t, notices{}.add("m", dir, dir), "m has no licence file")
}

func TestTheChartHasTheVersionOfTheSource(t *testing.T) {
	chart, err := os.ReadFile("../helm/cairn/Chart.yaml")
	require.NoError(t, err)
	require.Contains(t, string(chart), chartVersions("v"+buildinfo.Version))
}
