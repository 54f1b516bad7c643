//go:build e2e

package security

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m)) }

// Attackers do not know rootPassword and annPassword.
const (
	rootPassword = "root-secret-7f3a"
	annPassword  = "ann-secret-91bc"
	treasure     = "treasure-55d0" // the value of all protected keys
)

var local = []string{"127.0.0.1"}

// world is a cluster of three members with TLS and users, and the certificates of its clients.
type world struct {
	*process.Group
	clientCA, peerCA, otherCA *certs.CA
	crl, peerCRL              string // files
	server, peer              certs.Pair
	nobody                    certs.Pair // without a common name, so it names no user
	metrics                   []string   // addresses for metrics
	root                      *clientv3.Client
	lease                     int64 // a lease with a key that ann may not use

	mu    sync.Mutex
	conns map[string]*grpc.ClientConn
}

// pairFlags returns the options for a certificate, its key and a CA.
func pairFlags(prefix string, p certs.Pair, ca *certs.CA) []string {
	return []string{"--" + prefix + "cert-file", p.Cert, "--" + prefix + "key-file", p.Key,
		"--" + prefix + "trusted-ca-file", ca.File, "--" + prefix + "client-cert-auth"}
}

func newWorld(t *testing.T, flags ...string) *world {
	w := &world{Group: &process.Group{T: t}, clientCA: certs.NewCA(t, "clients"),
		peerCA: certs.NewCA(t, "members"), otherCA: certs.NewCA(t, "clients"),
		conns: map[string]*grpc.ClientConn{}}
	w.server, w.peer = w.clientCA.Issue(t, "", local), w.peerCA.Issue(t, "member", local)
	w.nobody = w.clientCA.Issue(t, "", nil)
	dir := t.TempDir()
	w.crl, w.peerCRL = filepath.Join(dir, "crl.der"), filepath.Join(dir, "peer-crl.der")
	w.clientCA.Revoke(t, w.crl)
	w.peerCA.Revoke(t, w.peerCRL)
	flags = append(flags, "--bcrypt-cost", "4", "--client-crl-file", w.crl, "--peer-crl-file",
		w.peerCRL, "--peer-cert-allowed-cn", "member")
	flags = append(append(flags, pairFlags("", w.server, w.clientCA)...),
		pairFlags("peer-", w.peer, w.peerCA)...)
	for _, name := range []string{"a", "b", "c"} {
		m := process.NewMember(t, name, flags...)
		m.TLS, m.PeerTLS = w.tls(t, w.nobody), true
		metrics := ports.Free(t)
		m.Flags = append(slices.Clone(m.Flags), "--listen-metrics-urls", "https://"+metrics)
		w.metrics = append(w.metrics, metrics)
		w.Members = append(w.Members, m)
	}
	w.Start()
	w.settle(t)
	t.Cleanup(func() {
		for _, c := range w.conns {
			_ = c.Close()
		}
	})
	return w
}

// tls returns the configuration of a client with a certificate.
func (w *world) tls(t testing.TB, pairs ...certs.Pair) *tls.Config {
	c := &tls.Config{RootCAs: w.clientCA.Pool()}
	for _, p := range pairs {
		c.Certificates = append(c.Certificates, p.TLS(t))
	}
	return c
}

// settle makes the users and their keys.
func (w *world) settle(t *testing.T) {
	ctx := testtime.Context(t)
	c := w.Connect()
	for _, u := range []struct {
		name, password string
	}{{"root", rootPassword}, {"ann", annPassword}, {"eve", "eve"}} {
		_, err := c.UserAdd(ctx, u.name, u.password)
		require.NoError(t, err)
	}
	_, err := c.UserAddWithOptions(ctx, "cert", "", &clientv3.UserAddOptions{NoPassword: true})
	require.NoError(t, err)
	for role, key := range map[string]string{"app": "app/", "one": "one"} {
		_, err := c.RoleAdd(ctx, role)
		require.NoError(t, err)
		end := ""
		if strings.HasSuffix(key, "/") {
			end = clientv3.GetPrefixRangeEnd(key)
		}
		_, err = c.RoleGrantPermission(ctx, role, key, end,
			clientv3.PermissionType(clientv3.PermReadWrite))
		require.NoError(t, err)
		for _, u := range []string{"ann", "cert", "eve"} {
			_, err = c.UserGrantRole(ctx, u, role)
			require.NoError(t, err)
		}
	}
	_, err = c.UserGrantRole(ctx, "root", "root")
	require.NoError(t, err)
	for _, k := range []string{"app", "app0", "apq", "secret", "onf", "zzz", "\x00", "\xff"} {
		_, err = c.Put(ctx, k, treasure)
		require.NoError(t, err)
	}
	lease, err := c.Grant(ctx, 3600)
	require.NoError(t, err)
	w.lease = int64(lease.ID)
	_, err = c.Put(ctx, "leased-secret", treasure, clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	_, err = c.AuthEnable(ctx)
	require.NoError(t, err)
	w.root = w.as(t, "root", rootPassword)
	if a := w.http(t, w.Members[0], w.nobody, "GET", "/v2/keys/", ""); a.status == 404 {
		return // etcd 3.7 has no v2 API
	}
	// The v2 API has its own users.
	admin := "Basic " + basic("root", rootPassword)
	for _, q := range []struct{ method, path, body string }{
		{"PUT", "/v2/auth/users/root", `{"user":"root","password":"` + rootPassword + `"}`},
		{"PUT", "/v2/auth/users/ann", `{"user":"ann","password":"` + annPassword + `"}`},
		{"PUT", "/v2/auth/roles/pub", `{"role":"pub","permissions":{"kv":{"read":["/pub/*"],"write":["/pub/*"]}}}`},
		{"PUT", "/v2/auth/users/ann", `{"user":"ann","grant":["pub"]}`},
		{"PUT", "/v2/keys/secret/key?value=" + treasure, ""},
		{"PUT", "/v2/keys/pub/key?value=1", ""},
		{"PUT", "/v2/auth/enable", ""},
		{"PUT", "/v2/auth/roles/guest", `{"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}`},
	} {
		a := w.http(t, w.Members[0], w.nobody, q.method, q.path, q.body, "Authorization", admin)
		require.NoError(t, a.err)
		require.Less(t, a.status, 300, "%s %s: %s", q.method, q.path, a.body)
	}
}

// as returns a client that is logged in as a user.
func (w *world) as(t testing.TB, name, password string, pairs ...certs.Pair) *clientv3.Client {
	if len(pairs) == 0 {
		pairs = []certs.Pair{w.nobody}
	}
	var endpoints []string
	for _, m := range w.Members {
		endpoints = append(endpoints, m.URL())
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Username: name, Password: password,
		TLS: w.tls(t, pairs...), DialTimeout: testtime.Patience, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// conn returns a connection with a certificate to a member. Later calls get the same connection.
func (w *world) conn(t testing.TB, m *process.Member, p certs.Pair) *grpc.ClientConn {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := m.Name + p.Cert
	if c := w.conns[key]; c != nil {
		return c
	}
	c, err := grpc.NewClient(m.Client, grpc.WithTransportCredentials(
		credentials.NewTLS(w.tls(t, p))))
	require.NoError(t, err)
	w.conns[key] = c
	return c
}

// token logs in as a user and returns the token.
func (w *world) token(t testing.TB, name, password string) string {
	r, err := pb.NewAuthClient(w.conn(t, w.Members[0], w.nobody)).Authenticate(
		testtime.Context(t), &pb.AuthenticateRequest{Name: name, Password: password})
	require.NoError(t, err)
	return r.Token
}

// bearing returns a context with a token.
func bearing(t testing.TB, token string) context.Context {
	return metadata.AppendToOutgoingContext(testtime.Context(t), "token", token)
}

// answer is an HTTP response.
type answer struct {
	status int
	body   string
	err    error
}

// http sends a request over HTTP/1.1 on a new connection. It does not change the path.
func (w *world) http(t testing.TB, m *process.Member, p certs.Pair, method, path, body string,
	header ...string) answer {
	head := ""
	for i := 0; i < len(header); i += 2 {
		head += header[i] + ": " + header[i+1] + "\r\n"
	}
	kind := "application/x-www-form-urlencoded"
	if strings.HasPrefix(body, "{") {
		kind = "application/json"
	}
	return w.raw(t, m, p, fmt.Sprintf("%s %s HTTP/1.1\r\nHost: %s\r\nContent-Type: %s\r\nContent-Length: %d\r\nConnection: close\r\n%s\r\n%s", method, path, m.Client, kind, len(body),
		head, body))
}

// raw sends bytes over TLS and reads one response.
func (w *world) raw(t testing.TB, m *process.Member, p certs.Pair, bytes string) (a answer) {
	c, err := tls.DialWithDialer(&net.Dialer{Timeout: testtime.Patience}, "tcp", m.Client,
		w.tls(t, p))
	if err != nil {
		return answer{err: err}
	}
	defer c.Close()
	return exchange(c, bytes)
}

// untrusting returns the configuration of a client that does not verify the server.
func untrusting(versions ...uint16) *tls.Config {
	c := &tls.Config{InsecureSkipVerify: true}
	if len(versions) == 2 {
		c.MinVersion, c.MaxVersion = versions[0], versions[1]
	}
	return c
}

// healthy checks that a member answers an allowed request.
func (w *world) healthy(t testing.TB, m *process.Member) {
	t.Helper()
	c := http.Client{Transport: &http.Transport{TLSClientConfig: m.TLS, DisableKeepAlives: true},
		Timeout: testtime.Patience}
	r, err := c.Get(m.URL() + "/health")
	require.NoError(t, err)
	_ = r.Body.Close()
	require.Equal(t, http.StatusOK, r.StatusCode)
}

func expired(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }
func early(c *x509.Certificate)   { c.NotBefore = time.Now().Add(time.Hour) }
func forServer(c *x509.Certificate) {
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
}
