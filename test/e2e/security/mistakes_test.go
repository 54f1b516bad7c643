//go:build e2e

package security

import (
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func doctorSays(t *testing.T, m *process.Member, flags ...string) string {
	args := append([]string{"doctor", "-w", "json", "--endpoints", m.URL(), "--command-timeout",
		testtime.Patience.String()}, flags...)
	out, _ := exec.CommandContext(t.Context(), process.Binary, args...).CombinedOutput()
	return string(out)
}

func awaitLogLine(t *testing.T, m *process.Member, parts ...string) {
	t.Helper()
	testtime.UntilNoError(t, "a line of the log", testtime.Assertions(func(c require.TestingT) {
		require.Regexp(c, strings.Join(parts, ".*"), m.Out.String())
	}))
}

func TestABadRenewalShowsWhileTheClusterWorks(t *testing.T) {
	t.Parallel()
	ca, other := certs.NewCA(t, "ca"), certs.NewCA(t, "other")
	g := &process.Group{T: t}
	var files fileSet
	var m *process.Member
	for _, name := range []string{"a", "b"} {
		files = newFileSet(t, ca.Issue(t, "member", local), ca)
		m = process.NewMember(t, name,
			append(files.flags("peer-"), "--peer-cert-allowed-cn", "member")...)
		m.PeerTLS = true
		g.Members = append(g.Members, m)
	}
	g.Start()
	requireMetric := func(value string) {
		_, page, err := m.Page("/metrics", testtime.Patience)
		require.NoError(t, err)
		require.Contains(t, page, `cairn_files_refused{files="peer-renewal"} `+value)
	}
	for _, c := range []struct {
		reason string
		pair   certs.Pair
		trusts *certs.CA
	}{
		{"incompatible key usage", ca.Issue(t, "member", local, forServer), ca},
		{"not 127.0.0.1", ca.Issue(t, "member", []string{"127.0.0.2"}), ca},
		{"not an allowed name", ca.Issue(t, "renamed", local), ca},
		{"unknown authority", other.Issue(t, "member", local), ca},
		// Only the other member can tell that it lacks this CA.
		{"remote error", other.Issue(t, "member", local), other},
	} {
		files.trust(t, ca, c.trusts)
		c.pair.Copy(t, files.cert, files.key)
		awaitLogLine(t, m, "new connections between members fail", c.reason)
		require.Regexp(t, "(?s)changed TLS files.*"+c.reason, doctorSays(t, m))
		requireMetric("1")
		_, err := m.Connect().Put(testtime.Context(t), "k", "v")
		require.NoError(t, err)
	}
	ca.Issue(t, "member", local).Copy(t, files.cert, files.key)
	requireMetric("0")
	require.NotContains(t, doctorSays(t, m), "peer-renewal")
}

func TestFailedLoginsAndDifferentTokenKeysShow(t *testing.T) {
	t.Parallel()
	g := &process.Group{T: t}
	var keys []string
	for _, name := range []string{"a", "b"} {
		key := filepath.Join(t.TempDir(), "key")
		require.NoError(t, os.WriteFile(key, []byte(name), 0o600))
		keys = append(keys, key)
		g.Members = append(g.Members, process.NewMember(t, name, "--bcrypt-cost", "4",
			"--auth-token", "jwt,sign-method=HS256,priv-key="+key))
	}
	setRootPassword(rootPassword, g.Members...)
	g.Start()
	a, b, asRoot := g.Members[0], g.Members[1], "--user=root:"+rootPassword
	client := a.Connect()
	for range 10 {
		_, err := client.Authenticate(testtime.Context(t), "root", "old")
		require.ErrorContains(t, err, "invalid user ID or password")
	}
	login, err := client.Authenticate(testtime.Context(t), "root", rootPassword)
	require.NoError(t, err)
	_, err = pb.NewKVClient(b.Connect().ActiveConnection()).Put(bearing(t, login.Token),
		&pb.PutRequest{Key: []byte("k")})
	require.ErrorContains(t, err, "invalid auth token")
	found := doctorSays(t, a, asRoot)
	require.Contains(t, found, "logins keep failing from 127.0.0.1 (10)")
	require.Contains(t, found, "token-keys")
	awaitLogLine(t, a, "wrong password", "root", "127.0.0.1")
	awaitLogLine(t, b, "refused a JWT", "same key")

	b.Stop()
	require.NoError(t, os.WriteFile(keys[1], []byte("a"), 0o600))
	b.Start()
	require.NotContains(t, doctorSays(t, a, asRoot), "token-keys")
}

func TestATCPCheckIsNoWarning(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a", "--peer-auto-tls")
	m.PeerTLS = true
	m.Start("--initial-cluster", "a="+m.PeerURL())
	for _, reset := range []bool{true, false} {
		conn, err := net.Dial("tcp", m.Peer)
		require.NoError(t, err)
		if reset {
			require.NoError(t, conn.(*net.TCPConn).SetLinger(0))
		} else {
			require.NoError(t, conn.(*net.TCPConn).CloseWrite())
			_, _ = io.Copy(io.Discard, conn)
		}
		require.NoError(t, conn.Close())
	}
	m.Stop()
	require.NotContains(t, m.Out.String(), "rejected connection")
}

func TestTheSamePasswordAgainEndsNoV2Watch(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t, "--bcrypt-cost", "4")
	send := func(method, path, body string) io.Reader {
		q, err := http.NewRequestWithContext(testtime.Context(t), method,
			m.URL()+"/v2/"+path, strings.NewReader(body))
		require.NoError(t, err)
		q.SetBasicAuth("root", "pw")
		r, err := http.DefaultClient.Do(q)
		require.NoError(t, err)
		t.Cleanup(func() { _ = r.Body.Close() })
		require.Less(t, r.StatusCode, 300, path)
		return r.Body
	}
	const root = `{"user":"root","password":"pw"}`
	send("PUT", "auth/users/root", root)
	send("PUT", "auth/enable", "")
	watch := send("GET", "keys/k?wait=true", "")
	send("PUT", "auth/users/root", root)
	send("PUT", "keys/k?value=news", "")
	event, err := io.ReadAll(watch)
	require.NoError(t, err)
	require.Contains(t, string(event), "news")
}
