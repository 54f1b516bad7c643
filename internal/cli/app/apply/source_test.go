package apply

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// folderOf writes files. A content that begins with "-> " makes a link.
func folderOf(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, content := range files {
		file := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		target, isLink := strings.CutPrefix(content, "-> ")
		switch {
		case isLink && runtime.GOOS == "windows":
			t.Skip("a link needs a privilege")
		case isLink:
			require.NoError(t, os.Symlink(target, file))
		default:
			require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		}
	}
	return dir
}

func read(t *testing.T, path string, expand bool) (*sourceReader, error) {
	return readSource(t.Context(), sourceOptions{path: path, prefix: "app/", expand: expand})
}

func keysOf(t *testing.T, path string, expand bool) map[string]string {
	r, err := read(t, path, expand)
	require.NoError(t, err)
	keys := map[string]string{}
	for _, e := range r.entries {
		keys[e.key] = e.value
	}
	return keys
}

func TestKeysOfFilesAndOfSettings(t *testing.T) {
	const yaml = "\ufeffhost: a\r\n"
	dir := folderOf(t, map[string]string{"prod/db.yaml": yaml, ".env": "A=1", "说明.txt": "\xff",
		".git/config": "token", "prod/.git": "gitdir: x", ".cairn-render-12": "record"})
	require.Equal(t, map[string]string{"app/prod/db.yaml": yaml, "app/.env": "A=1",
		"app/说明.txt": "\xff"}, keysOf(t, dir, false))
	require.Equal(t, map[string]string{"app/prod/db/host": "a", "app/A": "1",
		"app/说明.txt": "\xff"}, keysOf(t, dir, true))
	file := filepath.Join(dir, "prod", "db.yaml")
	require.Equal(t, map[string]string{"app/db.yaml": yaml}, keysOf(t, file, false))
	require.Equal(t, map[string]string{"app/host": "a"}, keysOf(t, file, true))
	_, err := read(t, filepath.Join(dir, "说明.txt"), true)
	require.ErrorContains(t, err, "--expand knows the endings")
}

const (
	binaryOfAge  = "age-encryption.org/v1\n-> X25519 \x00"
	armoredOfAge = "-----BEGIN AGE ENCRYPTED FILE-----\nYWdl\n"
	valueOfSops  = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]"
)

func TestAnEncryptedFileIsStoredUnchangedUnderItsPlainName(t *testing.T) {
	const ofSops = `{"data": "` + valueOfSops + `"}`
	dir := folderOf(t, map[string]string{"a.json": binaryOfAge, "b.env.age": armoredOfAge,
		"c.toml": ofSops, "max.age": "7", "d/.age": binaryOfAge})
	require.Equal(t, map[string]string{"app/a.json": binaryOfAge, "app/b.env": armoredOfAge,
		"app/c.toml": ofSops, "app/max.age": "7", "app/d/.age": binaryOfAge}, keysOf(t, dir, false))
	require.Equal(t, map[string]string{"app/b.env": armoredOfAge},
		keysOf(t, filepath.Join(dir, "b.env.age"), false))

	dir = folderOf(t, map[string]string{"a": armoredOfAge, "db/password.age": binaryOfAge})
	require.Equal(t, map[string]string{"app/a": armoredOfAge, "app/db/password": binaryOfAge},
		keysOf(t, dir, true))
}

func TestExpandRefusesWhatItCannotDecrypt(t *testing.T) {
	for _, c := range []struct{ name, content, pipe string }{
		{"prod.env", armoredOfAge, "prod.env | apply - app/prod/ --name prod.env --expand"},
		{"a/b.yml.age", binaryOfAge, "b.yml.age | apply - app/a/b/ --name b.yml --expand"},
		{"db.yaml", "a: " + valueOfSops, "db.yaml | apply - app/db/ --name db.yaml --expand"},
		{"a/db.ini", "a = " + valueOfSops, "db.ini | apply - app/a/ --name db.ini`"},
	} {
		_, err := readSource(t.Context(), sourceOptions{prefix: "app/", expand: true,
			path:    folderOf(t, map[string]string{c.name: c.content}),
			command: func(arguments string) string { return "apply " + arguments }})
		require.ErrorContains(t, err, c.pipe)
	}
}

func TestANameWithoutATextBecomesTheKeyOfAFolder(t *testing.T) {
	dir := folderOf(t, map[string]string{"none.json": "[]", "b.toml": "[[s]]\n[[s]]\na = 1",
		"a.yaml": "origins: []\npassword: null\nmap: {}\nlist: [{}, ~, [], {a: {}}, [{}], b]"})
	require.Equal(t, map[string]string{"app/a/origins/": "", "app/a/password/": "", "app/none/": "",
		"app/a/list/0/": "", "app/a/list/1/": "", "app/a/list/2/": "", "app/a/list/3/": "",
		"app/a/list/4/0/": "", "app/a/list/5": "b", "app/b/s/0/": "", "app/b/s/1/a": "1"},
		keysOf(t, dir, true))
	require.Empty(t, keysOf(t, filepath.Join(dir, "none.json"), true))
}

func TestLinksInsideOfTheFolderAreFollowed(t *testing.T) {
	dir := folderOf(t, map[string]string{"c/all/a": "1", "c/b": "-> all/a", "c/prod": "-> all",
		"link": "-> c"})
	t.Chdir(dir)
	require.Equal(t, map[string]string{"app/all/a": "1", "app/b": "1", "app/prod/a": "1"},
		keysOf(t, "link", false))
}

func TestBadFoldersAreRefused(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"a: the link leads out of the folder":    {"c/a": "-> ../secret", "secret": "1"},
		"b: the link leads out of the folder":    {"c/b": "-> .."},
		"a: the link leads to no file":           {"c/a": "-> gone"},
		"a: the link leads to a file of git":     {"c/a": "-> .git/config", "c/.git/config": "1"},
		"c: the link leads to a file of git":     {"c": "-> .git", ".git/config": "1"},
		"up: the link leads in a circle":         {"c/d/up": "-> .."},
		"b.json, line 2: this is not valid JSON": {"c/a": "1", "c/b.json": "{\n,}"},
		`give the same key, "app/db/host"`:       {"c/db.yaml": "host: a", "c/db/host": "b"},
		"a.json, line 1 and .*a.yaml, line 2":    {"c/a.json": `{"b":1}`, "c/a.yaml": "\nb: 1"},
		"a.yaml, line 1 and .*a.yaml, line 2":    {"c/a.yaml": "b/c: 1\nb: {c: 2}"},
		".env, line 1 and .*.env, line 2":        {"c/.env": "A=1\nA=2"},
		"properties, line 1 and .*, line 2":      {"c/a.properties": "a=1\na=2"},
		"a.yaml, line 2: the source has more than 64 MB": {"c/a.yaml": "a: &a " +
			strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", 1000) + "]"},
	} {
		_, err := read(t, filepath.Join(folderOf(t, files), "c"), true)
		require.Error(t, err, want)
		require.Regexp(t, want, err.Error())
	}
}

func TestNoLinkLeadsOutOfACheckout(t *testing.T) {
	dir := folderOf(t, map[string]string{"home/ssh/id": "secret", "repo/.git/HEAD": "1",
		"repo/all/a": "1", "repo/sub/.git": "gitdir: x", "repo/deep/root": "-> ..",
		"repo/folder": "-> ../home/ssh", "repo/parent": "-> ../home",
		"repo/file":  "-> ../home/ssh/id",
		"repo/chain": "-> folder", "repo/sub/up": "-> ../all", "repo/inside": "-> all",
		"current": "-> repo/folder", "release": "-> repo", "own": "-> home/ssh"})
	t.Chdir(dir)
	for _, path := range []string{"repo/folder", "repo/folder/", "repo/folder/.", "repo/parent/ssh",
		"repo/file", "repo/chain", "repo/sub/up", "repo/deep/root/../home", "current",
		"release/folder", filepath.Join(dir, "repo", "folder")} {
		_, err := read(t, path, false)
		require.ErrorContains(t, err, "the link leads out of the git checkout", path)
	}
	for _, path := range []string{"repo/inside", "release/inside", "repo/../home/ssh", "own"} {
		require.Len(t, keysOf(t, path, false), 1, path)
	}
	t.Chdir(filepath.Join(dir, "repo", "folder"))
	_, err := read(t, ".", false)
	require.ErrorContains(t, err, "the link leads out of the git checkout")
}

// The limit stands for any error of a listing, because permissions do not stop root.
func TestAFolderThatCannotBeListedIsNotTakenForEmpty(t *testing.T) {
	r := &sourceReader{fileBytes: maxSourceBytes - entryBytes}
	r.path = folderOf(t, map[string]string{"sub/a": "1"})
	err := r.readFolder(t.Context())
	require.ErrorIs(t, err, errTooLarge)
	require.ErrorContains(t, err, "sub: ")
}
