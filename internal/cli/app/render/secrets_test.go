//go:build unix

package render

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/clitest"
)

// newIdentity returns the text of an identity, and a function that encrypts for it.
func newIdentity(t *testing.T) (id string, seal func(plain string) string) {
	key, err := age.GenerateHybridIdentity()
	require.NoError(t, err)
	return key.String(), func(plain string) string {
		var sealed strings.Builder
		w, err := age.Encrypt(&sealed, key.Recipient())
		require.NoError(t, err)
		_, err = io.WriteString(w, plain)
		require.NoError(t, errors.Join(err, w.Close()))
		return sealed.String()
	}
}

func TestATemplateGetsSecretsAndNoMessageShowsThem(t *testing.T) {
	m := clitest.Start(t, commands)
	id, seal := newIdentity(t)
	dir := confdir(t, resource("a", "keys = ['/app']"+checked, `is {{getv "/app/password"}}`),
		files{"id": id})
	line := "render --confdir " + dir

	m.Put(0, "/app/password", seal("hunter2"))
	m.OK(line + " --identity " + dir + "/id")
	_, stderr := m.Run(1, "", line)
	require.Contains(t, stderr, `the key "/app/password" is encrypted with age`)

	m.Put(0, "/app/password", seal("bad-hunter3"))
	_, stderr = m.Run(1, "", line+" --identity "+dir+"/id")
	require.Equal(t, "is bad-hunter3\n", detailsIn(t, stderr))
	require.NotContains(t, stderr, "hunter")
	require.Equal(t, "is hunter2", textOf(t, dir, "out/a"))

	m.Put(0, "/app/password", seal("hunter4"))
	m.OK(line + " --identity " + dir + "/id")
	left, err := filepath.Glob(dir + "/out/" + OwnFiles + "-failed-*")
	require.NoError(t, err)
	require.Empty(t, left)
}

// detailsIn returns the content of the private file that a message names.
func detailsIn(t *testing.T, message string) string {
	name := regexp.MustCompile(`/\S*` + OwnFiles + `-failed-\S*`).FindString(message)
	require.NotEmpty(t, name, message)
	require.Equal(t, private.mode, modeOf(t, name))
	return textOf(t, name)
}

func TestNoMessageShowsAPartOfASecret(t *testing.T) {
	m := clitest.Start(t, commands)
	id, seal := newIdentity(t)
	m.Put(0, "/app/db", seal("shop:hunter2"))
	const part = `base64Encode (index (split (getv "/app/db") ":") 1)`
	const encoded = "aHVudGVyMg=="
	for _, resources := range [][]files{
		{resource("a", "keys = ['/app']", "{{getv ("+part+")}}")},
		{resource("a", "keys = ['/app']", "{{items (print `/` ("+part+"))}}")},
		{resource("a", "keys = ['/app']\ncheck_cmd = 'cat {{.src}}; false'", "{{"+part+"}}")},
		{resource("a", "keys = ['/app']\nreload_cmd = 'cat DIR/out/a; false'", "{{"+part+"}}")},
		{resource("a", "keys = ['/app']", "{{"+part+"}}"),
			resource("b", "check_cmd = 'cat DIR/out/a; false'", "include a")},
	} {
		dir := confdir(t, append(resources, files{"id": id})...)
		stdout, stderr := m.Run(1, "", "render --confdir "+dir+" --identity "+dir+"/id")
		require.NotContains(t, stdout+stderr, encoded[:6])
		require.Contains(t, detailsIn(t, stderr), encoded)
	}

	dir := confdir(t, resource("a", "keys = ['/app']", `{{getv "/app/typo"}}`), files{"id": id})
	_, stderr := m.Run(1, "", "render --confdir "+dir+" --identity "+dir+"/id")
	require.Contains(t, stderr, `the key "/app/typo" does not exist`)
}

func TestASecretGoesIntoNoFileThatEverybodyReads(t *testing.T) {
	m := clitest.Start(t, commands)
	id, seal := newIdentity(t)
	m.Put(0, "/app/new", seal("1"), "/app/same", seal("1"), "/app/group", seal("1"),
		"/app/plain", "1")
	const text = `{{getv "/app/new"}}`
	dir := confdir(t, resource("a", "keys = ['/app']", text),
		resource("b", "keys = ['/app']\nmode = '0644'", text),
		resource("c", "keys = ['/app/plain']", `{{getv "/app/plain"}}`), files{"id": id})
	want := map[string]fs.FileMode{"out/a": 0o600, "out/b": 0o644, "out/c": 0o644,
		"dir/new": 0o600, "dir/same": 0o600, "dir/group": 0o640, "dir/plain": 0o644}
	for name := range want {
		save(t, dir, files{name: "old"})
		require.NoError(t, os.Chmod(filepath.Join(dir, name), 0o644))
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "dir/same"), []byte("1"), 0o644))
	require.NoError(t, os.Chmod(filepath.Join(dir, "dir/group"), 0o640))

	_, stderr := m.Run(1, "", "render /app "+dir+"/dir")
	require.Contains(t, stderr, "give --identity")
	require.Equal(t, "old", textOf(t, dir, "dir/plain"))

	for _, target := range []string{"--confdir " + dir, "/app " + dir + "/dir"} {
		line := "render --identity " + dir + "/id " + target
		m.OK(line)
		require.NotContains(t, m.OK(line), "Wrote")
	}
	for name, mode := range want {
		require.Equal(t, "1", textOf(t, dir, name))
		require.Equal(t, mode, modeOf(t, dir, name), name)
	}
}
