//go:build unix

package render

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/clitest"
)

func TestEachKeyBecomesAPrivateFile(t *testing.T) {
	m, dir := clitest.Start(t, commands), filepath.Join(t.TempDir(), "new")
	want := files{"a": "\x00\xff\r\n", "b/c/配置.yaml": "x: 1\n", "empty": "", "a\nb c": "1",
		strings.Repeat("n", 255): "long"}
	for name, text := range want {
		m.Put(0, "app/"+name, text)
	}
	m.Put(0, "app2/other", "x", "app", "x", "app/b/", "")
	require.Contains(t, m.OK("render app "+dir), "Up to date: 5 files of revision 7.\n")
	require.Equal(t, want, filesIn(t, dir))
	require.Equal(t, fs.FileMode(0o600), modeOf(t, dir, "b/c/配置.yaml"))
	require.Equal(t, fs.FileMode(0o700), modeOf(t, dir, "b"))
	require.Equal(t, "Up to date: 5 files of revision 7.\n", m.OK("render app/ "+dir))

	require.NoError(t, os.Chmod(filepath.Join(dir, "a"), 0o750))
	m.Put(0, "app/a", "next")
	require.Equal(t, "Wrote "+dir+"/a\nUp to date: 5 files of revision 8.\n",
		m.OK("render app "+dir))
	require.Equal(t, fs.FileMode(0o750), modeOf(t, dir, "a"))
}

func TestOnlyItsOwnFilesAreDeleted(t *testing.T) {
	m, dir := clitest.Start(t, commands), t.TempDir()
	save(t, dir, files{"mine": "1", "sub/mine": "1", "equal": "1"})
	require.NoError(t, os.Mkdir(filepath.Join(dir, "prepared"), 0o755))
	m.Put(0, "app/prepared/x", "1")
	m.Put(0, "app/equal", "1", "app/sub/x", "1", "app/deep/er/x", "1", "app/edited", "1",
		"app/swap", "1", "other/x", "1")
	m.OK("render app " + dir)
	m.OK("render other " + dir)
	save(t, dir, files{"edited": "by hand"})
	_, stderr := m.Run(1, "", "render apq "+dir)
	require.Contains(t, stderr, `no setting begins with "apq/"`)

	m.OK("del app/ --prefix")
	m.Put(0, "app/swap/x", "2", "app/deep", "2")
	require.Contains(t, m.OK("render app "+dir), "Kept "+dir+"/edited")
	require.Equal(t, files{"mine": "1", "sub/mine": "1", "equal": "1", "edited": "by hand",
		"x": "1", "swap/x": "2", "deep": "2"}, filesIn(t, dir))
	require.DirExists(t, filepath.Join(dir, "prepared"))
}

func TestNoKeyWritesOutsideOfTheFolder(t *testing.T) {
	m, top := clitest.Start(t, commands), t.TempDir()
	dir := filepath.Join(top, "dir")
	save(t, top, files{"outside/x": "old", "dir/folder/x": "old"})
	require.NoError(t, os.Symlink("../outside", filepath.Join(dir, "link")))
	require.NoError(t, os.Symlink("../outside/x", filepath.Join(dir, "filelink")))
	bad := []string{"", "../up", "a/../../up", "/abs", "a//b", "./a", "nul\x00", "slash/",
		".git/hooks/x", OwnFiles + "-1", "link/x", "link/new/x", "filelink", "folder", "good",
		strings.Repeat("a/", longestPath/2) + "x"}
	for _, name := range bad {
		m.Put(0, "app/"+name, "new")
	}
	m.Put(0, "app/good/x", "new")
	_, stderr := m.Run(1, "", "render app "+dir)
	require.Equal(t, len(bad), strings.Count(stderr, "\n"), stderr)
	require.Equal(t, files{"outside/x": "old", "dir/folder/x": "old", "dir/good/x": "new"},
		filesIn(t, top))
	require.NoDirExists(t, filepath.Join(top, "outside/new"))
}

func TestAKeyBelowAFileDoesNotDeleteIt(t *testing.T) {
	m, dir := clitest.Start(t, commands), t.TempDir()
	m.Put(0, "app/a", "1")
	m.OK("render app " + dir)
	m.Put(0, "app/a/stray", "2")
	_, stderr := m.Run(1, "", "render app "+dir)
	require.Contains(t, stderr, "other keys need a folder of this name")
	require.Equal(t, files{"a": "1"}, filesIn(t, dir))
	m.OK("del app/a")
	m.OK("render app " + dir)
	require.Equal(t, files{"a/stray": "2"}, filesIn(t, dir))
}

func TestKeysThatDifferOnlyInCase(t *testing.T) {
	m, dir := clitest.Start(t, commands), t.TempDir()
	m.Put(0, "app/a", "1")
	m.OK("render app " + dir)
	// With this link, each folder looks like one that ignores case.
	lock := OwnFiles + "-lock-" + prefixTag("app/")
	err := os.Link(filepath.Join(dir, lock), filepath.Join(dir, strings.ToUpper(lock)))
	if !os.IsExist(err) {
		require.NoError(t, err)
	}
	m.Put(0, "app/A", "2", "app/B", "3")
	_, stderr := m.Run(1, "", "render app "+dir)
	require.Equal(t, 2, strings.Count(stderr, "differs only in case"))
	require.Equal(t, files{"a": "1", "B": "3"}, filesIn(t, dir))
}

// Later releases must read this record.
func TestTheRecordOfVersion1(t *testing.T) {
	const name = ".cairn-render-b18da5d8d86f5f97"
	const one = "6b86b273ff34fce19d6b804eff5a3f5747ada4eaa22f1d49c01e52ddb7875b4b"
	m, dir := clitest.Start(t, commands), t.TempDir()
	m.Put(0, "app/new", "1")
	for _, bad := range []string{"cairn render 2\n", "cairn render 1\n" + one + " \"../x\"\n"} {
		save(t, dir, files{name: bad})
		_, stderr := m.Run(1, "", "render app "+dir)
		require.Contains(t, stderr, "is damaged, or comes from a newer cairn")
	}
	save(t, dir, files{"a/old": "1", name: "cairn render 1\nfolder \"a\"\n" + one + " \"a/old\"\n"})
	_, stderr := m.Run(1, "", "render app "+dir)
	require.Contains(t, stderr, `the cluster lacks "app/a/old"`)
	confirm(m, stderr)
	m.OK("render app " + dir)
	require.Equal(t, files{"new": "1"}, filesIn(t, dir))
	require.NoDirExists(t, filepath.Join(dir, "a"))
	require.Equal(t, "cairn render 1\n"+one+" \"new\"\n", textOf(t, dir, name))
}

func TestStagedFilesOfAKilledRunAreRemoved(t *testing.T) {
	m, dir := clitest.Start(t, commands), t.TempDir()
	m.Put(0, "app/a/x", "1")
	old, young := "a/"+stagePrefix+"OLD", "a/"+stagePrefix+"YOUNG"
	own := "a/" + stagePrefix + prefixTag("app/") + "YOUNG"
	save(t, dir, files{old: "", young: "", own: ""})
	require.NoError(t, os.Chtimes(filepath.Join(dir, old), time.Time{}, time.Unix(1, 0)))
	m.OK("render app " + dir)
	require.NoFileExists(t, filepath.Join(dir, old))
	require.NoFileExists(t, filepath.Join(dir, own))
	require.FileExists(t, filepath.Join(dir, young), "another run may still need it")
}

func TestWrongArguments(t *testing.T) {
	m := clitest.Start(t, commands)
	for line, want := range map[string]string{
		"render app":                      "name a prefix and a folder",
		"render app ''":                   "name a prefix and a folder",
		"render app x --confdir y":        "not both",
		"render app ftp://host":           "no URL",
		"render --confdir " + t.TempDir(): "Name the folder that has conf.d",
	} {
		words := strings.Split(strings.ReplaceAll(line, "''", ""), " ")
		p, _, stderr := clitest.Program(t, commands, "",
			append(words, "--endpoints", m.Endpoints()[0])...)
		require.NotZero(t, p.Run())
		require.Contains(t, stderr.String(), want)
	}
}

func FuzzAPathStaysInItsFolder(f *testing.F) {
	for _, path := range []string{"a/b", "../a", "a//b", "/a", "a/./b"} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		if checkPath(path) == nil {
			require.Equal(t, "/dir/"+path, filepath.Join("/dir", path))
		}
	})
}
