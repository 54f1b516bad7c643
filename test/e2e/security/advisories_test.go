//go:build e2e

package security

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// foil runs the attempts whose names begin with one of the given texts.
func foil(t *testing.T, w *world, attempts []attempt, names ...string) {
	t.Helper()
	ran := 0
	for _, a := range attempts {
		for _, name := range names {
			if strings.HasPrefix(a.name, name) {
				o := a.run(w, t)
				require.Empty(t, o.got, a.name)
				require.Error(t, o.refused, a.name)
				ran++
			}
		}
	}
	require.GreaterOrEqual(t, ran, len(names))
}

// TestAdvisories has a test for each published vulnerability of etcd that a server like this one
// could have.
func TestAdvisories(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "--log-level", "debug")
	for name, test := range map[string]func(t *testing.T){
		// The JSON gateway took its own certificate, or that of its client, as the user of a call.
		"CVE-2018-16886": func(t *testing.T) { foil(t, w, httpAttempts(), "gateway, root's certificate") },
		// A page of another site makes a browser send requests. The browser adds its certificate by
		// itself, so that must not count as a user.
		"CVE-2018-1098": func(t *testing.T) {
			a := w.http(t, w.Members[0], w.clientCA.Issue(t, "root", nil), "POST", "/v3/kv/put",
				putBody, "Origin", "https://evil.example", "Content-Type", "text/plain")
			require.NotEqual(t, 200, a.status, a.body)
		},
		// Some methods had no permission check: member list, alarm, leases, compaction.
		"GHSA-q8m4-xhhv-38mg": func(t *testing.T) {
			foil(t, w, methodAttempts(), "nobody/", "ghost/")
		},
		// The permissions for operations in nested transactions were not checked.
		"GHSA-rfx7-8w68-q57q": func(t *testing.T) {
			foil(t, w, keyAttempts(), "txn in a txn", "a txn inside", "guess in a txn inside")
		},
		// In transactions, a put could read the previous value and use a lease without a permission
		// check.
		"GHSA-x35m-3gp4-4fh5, CVE-2026-44283": func(t *testing.T) {
			foil(t, w, keyAttempts(), "such a lease in a txn", "a lease that ends somebody's key")
			c := pb.NewKVClient(w.conn(t, w.Members[0], w.nobody))
			_, err := w.root.RoleAdd(testtime.Context(t), "writer")
			require.NoError(t, err)
			_, err = w.root.RoleGrantPermission(testtime.Context(t), "writer", "apq", "",
				clientv3.PermissionType(clientv3.PermWrite))
			require.NoError(t, err)
			_, err = w.root.UserAdd(testtime.Context(t), "writer", "w")
			require.NoError(t, err)
			_, err = w.root.UserGrantRole(testtime.Context(t), "writer", "writer")
			require.NoError(t, err)
			q := put("apq")
			q.PrevKv = true
			_, err = c.Txn(bearing(t, w.token(t, "writer", "w")), then(opPut(q)))
			require.ErrorContains(t, err, "permission denied")
			_, err = c.Txn(bearing(t, w.token(t, "writer", "w")), then(opTxn(then(opPut(q)))))
			require.ErrorContains(t, err, "permission denied")
		},
		// A user who could read one key could watch all keys from that one on.
		"GHSA-xg4h-6gfc-h4m8": func(t *testing.T) {
			foil(t, w, keyAttempts(), "watch from a single key on", "watch everything from a key on",
				"watch everything")
		},
		// Every user could list the keys of a lease.
		"CVE-2023-32082": func(t *testing.T) { foil(t, w, keyAttempts(), "the keys of somebody's lease") },
		// Connections without a TLS handshake were never closed.
		"GHSA-6vch-q96h-7gc3, CVE-2026-73500": func(t *testing.T) {
			var conns []net.Conn // all doors at once, so that their time limits overlap
			for _, d := range doors() {
				for range 200 {
					c, err := net.Dial("tcp", d.addr(w))
					require.NoError(t, err)
					conns = append(conns, c)
				}
			}
			for _, c := range conns {
				require.Error(t, awaitClose(c), c.RemoteAddr())
				_ = c.Close()
			}
			w.healthy(t, w.Members[1])
		},
		// Additional listeners ignored the list of revoked certificates.
		"revoked certificates count at every listener": func(t *testing.T) {
			for _, d := range doors() {
				foil(t, w, certificateAttempts(), d.name+"/revoked")
			}
		},
		// Passwords appeared in the log and on the debug pages.
		"CVE-2021-28235": func(t *testing.T) {
			c := w.conn(t, w.Members[0], w.nobody)
			_, err := pb.NewAuthClient(c).Authenticate(testtime.Context(t),
				&pb.AuthenticateRequest{Name: "ann", Password: annPassword})
			require.NoError(t, err)
			_, err = pb.NewAuthClient(c).Authenticate(testtime.Context(t),
				&pb.AuthenticateRequest{Name: "ann", Password: "guess-" + annPassword})
			require.Error(t, err)
			for _, path := range []string{"/debug/requests", "/debug/events", "/debug/vars",
				"/metrics", "/debug/pprof/cmdline", "/debug/pprof/goroutine?debug=2"} {
				a := w.http(t, w.Members[0], w.nobody, "GET", path, "")
				require.NotContains(t, a.body, annPassword, path)
				require.NotContains(t, a.body, rootPassword, path)
			}
			for _, m := range w.Members {
				require.NotContains(t, m.Out.String(), annPassword)
				require.NotContains(t, m.Out.String(), rootPassword)
				require.NoError(t, filepath.WalkDir(m.Dir,
					func(path string, d os.DirEntry, err error) error {
						if err != nil || d.IsDir() {
							return err
						}
						b, err := os.ReadFile(path)
						if err == nil {
							require.NotContains(t, string(b), annPassword, path)
						}
						return nil // the file was deleted in the meantime
					}))
			}
		},
		// The log was misleading about password logins of users who can log in only with a
		// certificate.
		"GHSA-vjg6-93fv-qv64, GO-2024-2530": func(t *testing.T) {
			foil(t, w, tokenAttempts(), "a user without a password")
		},
		// The number of login attempts was not limited.
		"CVE-2020-15115": func(t *testing.T) {
			_, err := w.root.UserAdd(testtime.Context(t), "short", "p")
			require.NoError(t, err)
			c := pb.NewAuthClient(w.conn(t, w.Members[2], w.nobody))
			began, tries := time.Now(), 0
			// real time: a slow machine makes fewer attempts
			for ctx := testtime.Context(t); time.Since(began) < 2*time.Second; {
				_, err := c.Authenticate(ctx, &pb.AuthenticateRequest{Name: "short",
					Password: fmt.Sprint(tries)})
				require.Error(t, err)
				// otherwise the password was not checked
				if !strings.Contains(err.Error(), "too many requests") {
					tries++
				}
			}
			require.Less(t, tries, 30, "attempts in two seconds")
		},
		// A request for all keys from one on was changed before its permission was checked.
		"a range's end is judged as it was sent": func(t *testing.T) {
			foil(t, w, keyAttempts(), "read everything from a key on", "delete everything from a key on", "read everything",
				"delete everything", "a stream of everything")
		},
		// Clients open streams and reset them at once, or send headers without an end.
		"CVE-2023-44487": func(t *testing.T) { foil(t, w, loadAttempts(), "streams that are begun and broken off") },
		"CVE-2023-45288": func(t *testing.T) { foil(t, w, loadAttempts(), "HTTP/2, a head without an end") },
		// The peer port accepted bodies without a size limit from every sender.
		"bodies from members have a bound": func(t *testing.T) {
			foil(t, w, memberAttempts(), "an endless body")
		},
	} {
		t.Run(name, test)
	}
}

// While the database was full, permissions were not checked (etcd's pull request 22386).
func TestPermissionsCountWhileTheDatabaseIsFull(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := testtime.Context(t)
	_, err := pb.NewMaintenanceClient(w.conn(t, w.Members[0], w.nobody)).Alarm(
		bearing(t, w.token(t, "root", rootPassword)),
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE})
	require.NoError(t, err)
	_, err = w.root.Put(ctx, "x", "y")
	require.ErrorIs(t, err, rpctypes.ErrNoSpace)
	foil(t, w, keyAttempts(), "delete ", "end somebody's lease", "switch users off", "become root",
		"change root's password", "a txn that deletes", "a txn inside that deletes")
	foil(t, w, methodAttempts(), "nobody/")
	_, err = w.root.Delete(ctx, "nothing")
	require.NoError(t, err, "a user with the permission can still delete")
}

// An attacker's host name suddenly leads to this server (DNS rebinding, CVE-2018-1099).
func TestCVE_2018_1099(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a", "--host-whitelist", "localhost,good.example")
	m.Start("--initial-cluster", "a="+m.PeerURL())
	for host, want := range map[string]int{"evil.example": http.StatusMisdirectedRequest,
		"good.example": http.StatusOK, "localhost:7": http.StatusOK,
		"good.example.evil.example": http.StatusMisdirectedRequest} {
		for _, path := range []string{"/v2/keys/", "/version", "/v3/kv/range"} {
			q, err := http.NewRequestWithContext(t.Context(), "GET", m.URL()+path, nil)
			require.NoError(t, err)
			if path == "/v3/kv/range" {
				q.Method, q.Body = "POST", io.NopCloser(strings.NewReader(secretBody))
			}
			q.Host = host
			r, err := http.DefaultClient.Do(q)
			require.NoError(t, err)
			_ = r.Body.Close()
			require.Equal(t, want, r.StatusCode, "%s at %s", path, host)
		}
	}
}

// Log records with a wrong length or index (CVE-2020-15106, CVE-2020-15112) are reported.
func TestCVE_2020_15106(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a")
	m.Start("--initial-cluster", "a="+m.PeerURL())
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{m.URL()},
		DialTimeout: testtime.Patience})
	require.NoError(t, err)
	defer c.Close()
	for i := range 20 {
		_, err = c.Put(testtime.Context(t), "k", strings.Repeat("v", 100*i))
		require.NoError(t, err)
	}
	m.Kill()
	files, err := filepath.Glob(filepath.Join(m.Dir, "member", "wal", "*.wal"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	whole, err := os.ReadFile(files[0])
	require.NoError(t, err)
	good := bytes.TrimRight(whole, "\x00")
	for at := 8; at < 2500; at += 61 {
		bad := bytes.Clone(good)
		copy(bad[at:], []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f})
		require.NoError(t, os.WriteFile(files[0], bad, 0o600))
		// the rest of the file consists of zeros, which need not be written
		require.NoError(t, os.Truncate(files[0], int64(len(whole))))
		m.Launch()
		testtime.Until(t, "the member to serve or to end", func() bool {
			_, _, err := m.Page("/health", testtime.Patience)
			return err == nil || !m.Running()
		})
		m.Kill()
		out := m.Out.String()
		require.NotContains(t, out, "goroutine ", "at %d", at)
		require.NotContains(t, out, "panic", "at %d", at)
		if strings.Contains(out, "failed to start") {
			require.Contains(t, out, filepath.Base(files[0]), "at %d: the file is named", at)
		}
	}
}

// Other users could read the data directory (CVE-2020-15113).
func TestCVE_2020_15113(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a")
	require.NoError(t, os.Mkdir(m.Dir, 0o777))
	require.NoError(t, os.Chmod(m.Dir, 0o777))
	m.Start("--initial-cluster", "a="+m.PeerURL())
	require.Contains(t, m.Out.String(), "permission", "the log has a warning")
	fi, err := os.Stat(filepath.Join(m.Dir, "member"))
	require.NoError(t, err)
	require.Zero(t, fi.Mode().Perm()&0o077, "other users must not read the directories below")
}

// A proxy did not verify the members that it forwarded to (CVE-2020-15136, GHSA-j86v-2vjr-fg8f). It
// must forward only to members with a certificate of its CA. X-13, L-01, L-02.
func TestCVE_2020_15136(t *testing.T) {
	t.Parallel()
	ca, other := certs.NewCA(t, "members"), certs.NewCA(t, "members")
	server, client := ca.Issue(t, "", local), ca.Issue(t, "", nil)
	m := process.NewMember(t, "a", append(pairFlags("", server, ca),
		pairFlags("peer-", server, ca)...)...)
	m.TLS, m.PeerTLS = &tls.Config{RootCAs: ca.Pool(),
		Certificates: []tls.Certificate{client.TLS(t)}}, true
	m.Start("--initial-cluster", "a="+m.PeerURL())
	forwarder := func(user certs.Pair, flags ...string) *process.Member {
		p := process.NewMember(t, "proxy", append([]string{"--cert-file", server.Cert, "--key-file",
			server.Key,
			"--peer-cert-file", client.Cert, "--peer-key-file", client.Key, "--peer-trusted-ca-file",
			ca.File}, flags...)...)
		p.TLS = &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{user.TLS(t)}}
		return p
	}
	ask := func(p *process.Member, flags ...string) int {
		p.Launch(flags...)
		defer p.Kill()
		way := &http.Client{Transport: &http.Transport{TLSClientConfig: p.TLS,
			DisableKeepAlives: true}, Timeout: testtime.Patience}
		status := 0
		testtime.UntilNoError(t, "the proxy", func() error {
			r, err := way.Get(p.URL() + "/v2/keys/")
			if err == nil {
				_ = r.Body.Close()
				status = r.StatusCode
			}
			return err
		})
		return status
	}
	begin := []string{"--proxy", "on", "--initial-cluster", "a=" + m.PeerURL()}
	p := forwarder(ca.Issue(t, "", nil), "--trusted-ca-file", ca.File)
	require.Equal(t, http.StatusOK, ask(p, begin...))
	// A proxy stays a proxy after a restart without the option, and when its own clients do not use
	// TLS.
	p.TLS = nil
	require.Equal(t, http.StatusOK, ask(p))
	p = forwarder(other.Issue(t, "", nil), "--trusted-ca-file", other.File, "--client-cert-file",
		client.Cert, "--client-key-file", client.Key)
	require.GreaterOrEqual(t, ask(p, begin...), 500, "members with a certificate of another CA")
}

// `cairn doctor` reports a certificate that expires soon, and the log has the addresses of rejected
// clients.
func TestWarningsForOperators(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t, "ca")
	server := ca.Issue(t, "", local) // valid for half a day
	m := process.NewMember(t, "a", "--cert-file", server.Cert, "--key-file", server.Key,
		"--peer-cert-file", server.Cert, "--peer-key-file", server.Key,
		"--peer-trusted-ca-file", ca.File)
	m.TLS, m.PeerTLS = &tls.Config{RootCAs: ca.Pool()}, true
	m.Start("--initial-cluster", "a="+m.PeerURL())
	out, err := exec.CommandContext(testtime.Context(t), process.Binary, "doctor",
		"--endpoints", m.URL(), "--cacert", ca.File).CombinedOutput()
	require.Contains(t, string(out), "its certificate ends on", "%v", err)
	for kind, addr := range map[string]string{"client": m.Client, "peer": m.Peer} {
		// The member logs one rejection a second, so another client's can hide some of ours.
		var lines []string
		logged := func(line string) bool { return strings.Contains(m.Out.String(), line) }
		testtime.Until(t, "the log of a rejected "+kind, func() bool {
			c, err := net.Dial("tcp", addr)
			require.NoError(t, err)
			t.Cleanup(func() { _ = c.Close() })
			_, err = io.WriteString(c, "GET / HTTP/1.1\r\n\r\n")
			require.NoError(t, err)
			lines = append(lines, fmt.Sprintf(
				`rejected connection on %s endpoint","remote-addr":"%s","error":"%s"`,
				kind, c.LocalAddr(), "tls: first record does not look like a TLS handshake"))
			return slices.ContainsFunc(lines, logged)
		})
	}
}
