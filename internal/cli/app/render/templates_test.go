//go:build unix

package render

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/clitest"
)

func TestAFailureKeepsItsFileAndStopsNoOther(t *testing.T) {
	m := clitest.Start(t, commands)
	dir := confdir(t, resource("a", "keys = ['/a']"+checked, `{{getv "/a"}}`),
		resource("b", "keys = ['/b']\nmode = '0640'"+checked, `{{getv "/b"}}`),
		resource("c", "keys = ['/c']"+checked, `{{getv "/c"}}`))
	m.Put(0, "/a", "1", "/b", "1", "/c", "1")
	m.OK("render --confdir " + dir)
	require.Equal(t, fs.FileMode(0o600), modeOf(t, dir, "out/a"))
	require.Equal(t, fs.FileMode(0o640), modeOf(t, dir, "out/b"))
	require.Equal(t, 1, reloadsIn(t, dir), "the files have the same command")
	require.Equal(t, "Up to date: 3 files of revision 2.\n", m.OK("render --confdir "+dir))
	require.Equal(t, 1, reloadsIn(t, dir))

	require.NoError(t, os.Chmod(filepath.Join(dir, "out/c"), 0o664))
	m.Put(0, "/a", "a bad value", "/c", "2")
	m.OK("del /b")
	_, stderr := m.Run(1, "", "render --confdir "+dir)
	require.Contains(t, stderr, "out/a is not updated: its check failed: exit status 1\n  a bad value")
	require.Contains(t, stderr, `the key "/b" does not exist`)
	require.Equal(t, files{"a": "1", "b": "1", "c": "2"}, filesIn(t, dir+"/out"))
	require.Equal(t, fs.FileMode(0o664), modeOf(t, dir, "out/c"))
	require.Equal(t, 2, reloadsIn(t, dir))
}

func TestTheNextRunRepeatsAFailedReload(t *testing.T) {
	m := clitest.Start(t, commands)
	dir := confdir(t, resource("a", checked, "text"), files{"down": ""})
	_, stderr := m.Run(1, "", "render --confdir "+dir)
	require.Contains(t, stderr, "the reload for "+dir+"/out/a failed")
	require.NoError(t, os.Remove(filepath.Join(dir, "down")))
	m.OK("render --confdir " + dir)
	m.OK("render --confdir " + dir)
	require.Equal(t, 1, reloadsIn(t, dir))
	left, err := os.ReadDir(dir + "/out")
	require.NoError(t, err)
	require.Len(t, left, 1)
}

func TestACheckMayNeedTheReloadOfAnEarlierFile(t *testing.T) {
	m := clitest.Start(t, commands)
	dir := confdir(t, resource("a", "reload_cmd = 'touch DIR/made'", "1"),
		resource("b", "check_cmd = 'test -e DIR/made'", "2"))
	m.OK("render --confdir " + dir)
	require.Equal(t, files{"a": "1", "b": "2"}, filesIn(t, dir+"/out"))
}

func TestAReloadMayLeaveAServerRunning(t *testing.T) {
	m := clitest.Start(t, commands)
	dir := confdir(t, resource("a", "reload_cmd = 'mkfifo DIR/end; cat DIR/end &'", "1"))
	m.OK("render --confdir " + dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "end"), nil, 0))
}

func TestAClusterWithoutTheKeysEmptiesNoFile(t *testing.T) {
	m := clitest.Start(t, commands)
	dir := confdir(t, resource("a", "keys = ['/a']", "{{range getvs `/a/*`}}{{.}}{{end}} allow all;"),
		files{"out/a": "good"})
	m.Put(0, "a/x", "1")
	_, stderr := m.Run(1, "", "render --confdir "+dir)
	require.Contains(t, stderr, "For keys that do not begin with a slash, write none there")
	require.Contains(t, stderr, "the cluster has none of its keys")
	require.Equal(t, "good", textOf(t, dir, "out/a"))
	require.NoError(t, os.Remove(dir+"/out/a"))
	m.OK("render --confdir " + dir)
}

func TestARoleForThePrefixIsEnough(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "/app", "hidden", "/app/x", "1", "/app-2/x", "other", "/secret/x", "2")
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add app", "role grant-permission app read /app/ --prefix", "user grant-role ann app",
		"auth enable"} {
		m.OK(line)
	}
	dir := confdir(t, resource("a", "keys = ['/app']", `{{getvs "/*/x"}}`),
		resource("b", "keys = ['/app']", `{{getv "/app" "default"}}`),
		resource("d", "keys = ['/app']", `{{getvs "/app"}}`),
		resource("c", "keys = ['/secret']", `{{getvs "/*/x"}}`))
	_, stderr := m.Run(1, "", "render --user ann:a --confdir "+dir)
	require.Contains(t, stderr, `this user may not read the key "/app"`)
	require.Contains(t, stderr, `needs a role that may read the prefix "/secret/"`)
	require.Equal(t, files{"a": "[1]"}, filesIn(t, dir+"/out"))
	m.OK("render --user root:r --confdir " + dir)
	require.Equal(t, files{"a": "[1]", "b": "hidden", "c": "[2]", "d": "[hidden]"},
		filesIn(t, dir+"/out"))

	m.OK("render --user ann:a /app " + t.TempDir())
	_, stderr = m.Run(1, "", "render --user ann:a /secret "+t.TempDir())
	require.Contains(t, stderr, "Name a prefix that its roles cover")
}

func TestServicesAreAllOrThoseOfAPrefixThatTheUserReads(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(m.NewLease(), "services/web/a:1", `{"Addr":"a:1"}`, "/pay/b:1", `{"Addr":"b:1"}`)
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add app", "role grant-permission app read services/ --prefix",
		"user grant-role ann app", "auth enable"} {
		m.OK(line)
	}
	dir := confdir(t, resource("all", "", `{{range services}}{{.Name}} {{end}}`),
		resource("some", "", `{{range services "services"}}{{.Name}}{{end}}`))
	_, stderr := m.Run(1, "", "render --user ann:a --confdir "+dir)
	require.Contains(t, stderr, "give services a prefix")
	require.Equal(t, files{"some": "services/web"}, filesIn(t, dir+"/out"))
	m.OK("render --user root:r --confdir " + dir)
	require.Equal(t, "/pay services/web ", textOf(t, dir, "out/all"))
}

func TestATemplateReachesKeysWithoutASlash(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "shop/web/host", "h", "shop/web/ports/0", "80", "shop/web2/host", "other",
		"both/x", "bare", "/both/x", "of confd")
	const all = `{{getv "shop/web/host" "default"}} {{getv "/shop/web/host"}} ` +
		`{{exists "shop/web/host"}} {{getvs "shop/*/host"}} {{ls "shop/web"}} {{lsdir "shop/web"}} ` +
		`{{range items "shop/web/ports"}}{{getv .Key}}{{end}}`
	const want = "h h true [h] [host ports] [ports] 80"
	dir := confdir(t, resource("a", "keys = ['shop/web']", all),
		resource("b", "prefix = 'shop/web'\nkeys = ['/']", `{{getv "/host"}}`),
		resource("c", "keys = ['both']", `{{getv "/both/x"}}`))
	require.NotContains(t, m.OK("render --confdir "+dir), "Warning")
	require.Equal(t, files{"a": want, "b": "h", "c": "of confd"}, filesIn(t, dir+"/out"))

	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add app", "role grant-permission app read shop/web/ --prefix",
		"role grant-permission app read /empty/ --prefix", "user grant-role ann app",
		"auth enable"} {
		m.OK(line)
	}
	dir = confdir(t, resource("a", "keys = ['shop/web', 'empty']", all),
		resource("b", "keys = ['both']", `{{getv "both/x" "default"}}`),
		resource("c", "keys = ['shop/web']", `{{getv "shop/web/typo"}}`))
	_, stderr := m.Run(1, "", "render --user ann:a --confdir "+dir)
	require.Contains(t, stderr, `may read the prefix "both/", or "/both/"`)
	require.Contains(t, stderr, `the key "shop/web/typo" does not exist`)
	require.Equal(t, files{"a": want}, filesIn(t, dir+"/out"))

	m.OK("put --user root:r shop/web/ports/0 81")
	m.Run(1, "", "render --user ann:a --confdir "+dir)
	require.Equal(t, "h h true [h] [host ports] [ports] 81", textOf(t, dir, "out/a"))
}
