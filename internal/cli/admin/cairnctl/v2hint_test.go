//go:build long

package cairnctl

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

const v2Hint = "The v2 API has"

// send returns the body of a response with the given status. user is NAME:PASSWORD, or "".
func send(m *clitest.Member, status int, user, method, path, body string) string {
	m.T.Helper()
	r, err := http.NewRequestWithContext(m.T.Context(), method, "http://"+m.Endpoints()[0]+path,
		strings.NewReader(body))
	require.NoError(m.T, err)
	r.Close = true
	r.Header.Set("Content-Type", "application/json")
	if name, password, ok := strings.Cut(user, ":"); ok {
		r.SetBasicAuth(name, password)
	}
	resp, err := http.DefaultClient.Do(r)
	require.NoError(m.T, err)
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	require.NoError(m.T, err)
	require.Equal(m.T, status, resp.StatusCode, "%s", text)
	return string(text)
}

func putV2(m *clitest.Member, key string) {
	send(m, http.StatusCreated, "", http.MethodPut, "/v2/keys/"+key+"?value=1", "")
}

// hinted reports whether get and /kv/ speak of v2. They must agree.
func hinted(m *clitest.Member, user, key string) bool {
	m.T.Helper()
	line := "get " + key
	if user != "" {
		line += " --user " + user
	}
	stdout, stderr := m.Run(0, "", line)
	require.Empty(m.T, stdout)
	page := send(m, http.StatusNotFound, user, http.MethodGet, "/kv/"+key, "")
	require.Equal(m.T, stderr != "", strings.Contains(page, v2Hint), "%s%s", stderr, page)
	return strings.Contains(stderr, v2Hint)
}

func TestACommandThatFindsNothingSaysThatV2HasTheKey(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	require.Equal(t, "No key begins with \"\".\n", m.OK("ls"))
	putV2(m, "app/db")
	require.Contains(t, m.OK("ls"), v2Hint+" keys,")
	at := m.Put(0, "other", "")
	require.True(t, hinted(m, "", "app/db"))
	require.False(t, hinted(m, "", "app/nothing"))

	for line, code := range map[string]int{
		"get /NAME/db":                0,
		"get NAME/ --prefix -w json":  0,
		"ls NAME":                     0,
		"history NAME/db":             0,
		"undo NAME/ --at " + at:       0,
		"undo NAME/ --yes --at " + at: 1,
		"undo NAME/":                  1,
		"run --env NAME true":         1,
		"run --files NAME=DIR true":   1,
		"run --env NAME --watch true": 1,
		"run --env NAME --service s --addr 127.0.0.1:1 true": 1,
	} {
		line = strings.Replace(line, "DIR", t.TempDir(), 1)
		if program, ok := strings.CutSuffix(line, " true"); ok { // Run adds its flags at the end
			line = program + " --endpoints " + m.Endpoints()[0] + " --command-timeout " +
				testtime.Patience.String() + " -- true"
		}
		for name, want := range map[string]int{"app": 1, "nothing": 0} {
			stdout, stderr := m.Run(code, "", strings.Replace(line, "NAME", name, 1))
			require.NotContains(t, stdout, v2Hint, line)
			require.Equal(t, want, strings.Count(stderr, v2Hint), "%s: %s", line, stderr)
		}
	}

	m.Put(0, "app/db", "2")
	for _, line := range []string{"get app/db", "get app/db --count-only -w fields", "ls app",
		"history app/db"} {
		require.NotContains(t, m.OK(line), v2Hint, "v3 has the key, too")
	}
}

// The cause of the empty result is the revision or the compaction, and no migration helps.
func TestNoHintOfV2ForTheMissingPastOfAKeyOfV3(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	putV2(m, "app/db")
	putV2(m, "ap")
	m.Put(0, "app/db", "2")
	require.NotContains(t, m.OK("get app/db --rev 1"), v2Hint)
	m.Put(0, "other", "")
	m.OK("compaction --physical " + strings.TrimPrefix(m.Put(0, "other", ""), "rev:"))
	for line, code := range map[string]int{"history app/db": 0, "history app --prefix": 0,
		"undo app/": 1} {
		_, stderr := m.Run(code, "", line)
		require.NotContains(t, stderr, v2Hint, line)
	}
	require.True(t, hinted(m, "", "ap"), "app/db is not below ap")
}

// migrate-v2 leaves each key in both APIs.
func TestAFailedConditionOnAKeyOfBothAPIsIsNoMissingKey(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	putV2(m, "app/db")
	m.Put(0, "app/db", "2")
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
		"http://"+m.Endpoints()[0]+"/kv/app/db", nil)
	require.NoError(t, err)
	r.Close = true
	r.Header.Set("If-Match", `"1"`)
	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusPreconditionFailed, resp.StatusCode)
}

func TestAnUndoThatFindsUnchangedKeysSaysNothingOfV2(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	putV2(m, "app/db")
	at := m.Put(0, "app/db", "2")
	m.Put(0, "other", "")
	require.NotContains(t, m.OK("undo app/ --at "+at), "v2 API")
}

func TestOnlyRootOfV3LearnsOfAKeyOfV2(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	putV2(m, "app/db")
	m.AllowOnly("read app/ --prefix")
	send(m, http.StatusUnauthorized, "ann:a", http.MethodGet, "/v2/keys/app/db", "")
	require.False(t, hinted(m, "ann:a", "app/db"))
	require.True(t, hinted(m, "root:r", "app/db"))
}

func TestAGuestLearnsOnlyOfTheKeysOfV2ThatGuestsMayRead(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	putV2(m, "open/a")
	putV2(m, "secret/a")
	send(m, http.StatusCreated, "", http.MethodPut, "/v2/auth/users/root",
		`{"user":"root","password":"r"}`)
	send(m, http.StatusCreated, "", http.MethodPut, "/v2/auth/roles/guest",
		`{"role":"guest","permissions":{"kv":{"read":["/open/*"]}}}`)
	send(m, http.StatusOK, "", http.MethodPut, "/v2/auth/enable", "")
	require.True(t, hinted(m, "", "open/a"))
	require.False(t, hinted(m, "", "secret/a"))
	require.False(t, hinted(m, "", "open/../secret/a"))
	require.NotContains(t, m.OK("ls"), v2Hint)
}

func TestAMemberWithoutV2SaysNothingOfItsKeys(t *testing.T) {
	var same cairn.Config
	t.Run("with v2", func(with *testing.T) {
		m := (&clitest.Member{T: with}).StartAnother(func(c *cairn.Config) {
			c.DataDir = t.TempDir()
			same = *c
		})
		putV2(m, "app/db")
	})
	m := clitest.Start(t, AddCommands, func(c *cairn.Config) {
		*c = same
		c.EnableV2 = false
	})
	require.False(t, hinted(m, "", "app/db"))
}
