//go:build e2e

package security

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/testtime"
)

// The web console gets a token for the certificate of the browser. No other page does, even if
// --cors trusts it.
func TestSignInWithACertificate(t *testing.T) {
	t.Parallel()
	const path = "/cairn/v1/session/certificate"
	log := filepath.Join(t.TempDir(), "audit")
	w := newWorld(t, "--cors", "*")
	m := w.Members[0]
	m.Stop()
	m.Start("--audit-log", log)
	type headers = map[string]string
	const absent = "absent"
	ask := func(p certs.Pair, method string, change headers) answer {
		all := headers{"Origin": m.URL(), "Sec-Fetch-Site": "same-origin",
			"Cairn-Sign-In": "certificate"}
		maps.Copy(all, change)
		var head []string
		for name, value := range all {
			if value != absent {
				head = append(head, name, value)
			}
		}
		return w.http(t, m, p, method, path, `{"name":"root"}`, head...)
	}
	issue := func(name string) certs.Pair { return w.clientCA.Issue(t, name, nil) }
	user, root := issue("cert"), issue("root")

	var session struct{ Token string }
	testtime.Until(t, "a session", func() bool {
		a := ask(user, "POST", nil)
		return a.status == 200 && json.Unmarshal([]byte(a.body), &session) == nil
	})
	read := func(key string) int {
		return w.http(t, w.Members[1], w.nobody, "POST", "/v3/kv/range", `{"key":"`+key+`"}`,
			"Authorization", session.Token).status
	}
	require.Equal(t, 200, read("b25l"), "a key of this user, at another member")
	require.Equal(t, 403, read("c2VjcmV0"), "the body of the request does not name the user")

	for name, change := range map[string]headers{
		"another site":        {"Origin": "https://evil.example"},
		"another port":        {"Origin": w.Members[1].URL()},
		"a page without TLS":  {"Origin": "http://" + m.Client},
		"a sandbox":           {"Origin": "null"},
		"no origin":           {"Origin": absent},
		"cross-site":          {"Sec-Fetch-Site": "cross-site"},
		"same-site":           {"Sec-Fetch-Site": "same-site"},
		"a typed address":     {"Sec-Fetch-Site": "none"},
		"an old browser":      {"Sec-Fetch-Site": absent},
		"a form":              {"Cairn-Sign-In": absent},
		"a proxy":             {"X-Forwarded-For": "10.0.0.1"},
		"another proxy":       {"Forwarded": "for=10.0.0.1"},
		"an empty first line": {"X-Forwarded-For": "\r\nX-Forwarded-For: 10.0.0.1"},
	} {
		require.Contains(t, []int{401, 403}, ask(root, "POST", change).status, name)
	}
	require.Equal(t, 405, ask(root, "GET", nil).status)
	require.Empty(t, ask(root, "OPTIONS", nil).body)

	_, err := w.root.UserAdd(t.Context(), "clients", "the name of the authority")
	require.NoError(t, err)
	_, err = w.root.UserDelete(t.Context(), "cert")
	require.NoError(t, err)
	require.Equal(t, 401, ask(user, "POST", nil).status, "a removed user")
	testtime.Until(t, "the end of the token", func() bool { return read("b25l") == 401 })
	require.Equal(t, 401, ask(w.nobody, "POST", nil).status, "no name")
	require.Equal(t, 401, ask(issue("ghost"), "POST", nil).status, "no user")
	require.Error(t, ask(w.otherCA.Issue(t, "root", nil), "POST", nil).err, "another authority")
	require.Equal(t, 200, ask(root, "POST", nil).status)
	w.clientCA.Revoke(t, w.crl, root)
	require.Error(t, ask(root, "POST", nil).err, "revoked")

	var lines []byte
	testtime.Until(t, "the audit record", func() bool {
		lines, _ = os.ReadFile(log)
		return strings.Contains(string(lines), `"method":"POST `+path+`","user":"cert"`)
	})
	require.NotContains(t, string(lines), session.Token)
}
