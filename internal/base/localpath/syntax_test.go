package localpath

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheSyntaxOfAFileIsNoPath(t *testing.T) {
	t.Chdir(t.TempDir())
	for want, paths := range map[string][]string{
		"has quotes":            {`"/srv/data"`, `'/srv/data'`, `“/srv/data”`, `"a`, `b"`},
		"has a comment":         {"/srv/data # the disk", "/srv/data\x20#disk", "/a ; b", `"/a" # b`},
		"has a carriage return": {"/srv/data\r", "\"/srv/data\"\r"},
		"has a line end":        {"/srv/data\n", "/srv/data\t"},
		"begins or ends with":   {"/srv/data ", " /srv/data"},
		"begins with ~":         {"~", "~/etcd", "~etcd/data", `~\etcd`},
		"has a variable":        {"$HOME/etcd", "/srv/${NAME}", "/srv/m-$(POD)", "/srv/$NAME"},
	} {
		for _, path := range paths {
			require.ErrorContains(t, Check("--to", path, CopyLater), "--to "+want, path)
			require.ErrorContains(t, CheckUnlessInUse("--to", path, CopyLater), want, path)
		}
	}
	for _, path := range []string{"", "/srv/my data", "/srv/Ann's", "Backup #2", "a#b", "a;b",
		"./~/a", "~old.db", `C:\PROGRA~1\cairn`, `\\host\C$\cairn`, "/srv/数据"} {
		require.NoError(t, Check("--to", path, CopyLater), path)
	}
}

func TestAnOddPathThatExistsIsAccepted(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a name cannot have quotes there")
	}
	dir := t.TempDir()
	t.Chdir(dir)
	for _, path := range []string{`"/srv/data"`, "~/etcd", "a #b"} {
		require.NoError(t, os.MkdirAll(path, 0o700))
		require.NoError(t, CheckSyntax("--to", path))
	}
	require.NoError(t, CheckSyntax("--to", filepath.Join(dir, "a #b", "new", "file")))
	require.Error(t, CheckSyntax("--to", filepath.Join(dir, "a #b", "new # c")))
	require.Error(t, CheckSyntax("--to", filepath.Join(dir, "new # see /docs")))
	require.Error(t, CheckSyntax("--to", "~/other"))
}
